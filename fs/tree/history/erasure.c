/* SPDX-License-Identifier: Apache-2.0 */
/* erasure.c - the record is struct erasure, stored as those of the history are
 * (history_record.h). A tree in which nothing was ever forgotten has none. */
#include "fs/tree/history/erasure.h"

#include "fs/tree/history/history.h"
#include "fs/tree/records/orphan.h"

struct request {
	uint64_t index;	 /* of the entry that made it */
	uint64_t id_end; /* chunks from this id on were made later */
};

struct erasure {
	/* The index of the newest request that is freed. If that is `newest`,
	 * none waits. */
	uint64_t freed;
	struct request oldest;
	struct request newest;
	uint64_t marked_count; /* of orphans */
};

static int get(struct kv_reader *r, struct erasure *e)
{
	struct key key;
	int rc;

	*e = (struct erasure){};
	rc = history_record_get(r, key_all(&key, KEY_ERASURE), e, sizeof *e);
	return rc == -ENOENT ? 0 : rc;
}

/* The history's watched batch would not pass the flag on. */
static void put(struct change *c, const struct erasure *e)
{
	struct kv_batch *b = c->history->b;
	struct key key;

	history_record_put(b, key_all(&key, KEY_ERASURE), e, sizeof *e,
			   bytes_of(nullptr, 0));
	b->changes_forgotten = true;
}

static bool is_waiting(const struct erasure *e)
{
	return e->freed < e->newest.index;
}

int erasure_get(struct kv_reader *r, struct kv_forgotten *forgotten)
{
	struct erasure e;
	int rc = get(r, &e);

	*forgotten = (struct kv_forgotten){
		.requested = e.newest.index,
		.freed = e.freed,
		.kept_count = e.marked_count,
	};
	return rc;
}

bool erasure_is_kept(struct kv_reader *r, uint64_t ino)
{
	return orphan_find_forgotten(r, ino) != -ENOENT;
}

/* --- Requests ------------------------------------------------------------- */

int erasure_mark(struct change *c, uint64_t ino)
{
	struct erasure e;
	int rc;

	if (c->at->level < FS_LEVEL_CONDITIONS) {
		return 0;
	}
	rc = orphan_mark_forgotten(c->b, ino);
	if (rc == 0) {
		rc = get(c->r, &e);
	}
	if (rc == 0) {
		e.marked_count++;
		put(c, &e);
	}
	return rc == -ENOENT ? 0 : rc;
}

int erasure_request(struct change *c)
{
	struct request request = {.index = c->at->index};
	struct erasure e;
	int rc;

	if (c->at->level < FS_LEVEL_CONDITIONS) {
		return 0;
	}
	rc = change_counters(c);
	if (rc == 0) {
		rc = get(c->r, &e);
	}
	if (rc == 0) {
		request.id_end = c->counters.next;
		e.oldest = is_waiting(&e) ? e.oldest : request;
		e.newest = request;
		put(c, &e);
	}
	return rc;
}

int erasure_on_purged(struct change *c, uint64_t deleted)
{
	struct erasure e;
	int rc = get(c->r, &e);

	if (rc != 0) {
		return rc;
	}
	if (e.marked_count-- == 0) {
		return -EUCLEAN;
	}
	put(c, &e);
	/* If the orphan was in use during an erasure, request another one (ER2). */
	return deleted <= e.freed ? erasure_request(c) : 0;
}

/* --- Freeing -------------------------------------------------------------- */

static bool is_freed(const struct kv_gc *t, struct request request)
{
	return orphan_find_detached(t->reader, request.id_end) == -ENOENT &&
	       !orphan_awaits_purge(t, request.index);
}

/* Errors are ignored, as in orphan_gc(). */
void erasure_gc(const struct kv_gc *t)
{
	struct fs_op op = {.kind = FS_OP_ERASE};
	CLEANUP(buffer_deinit) struct buffer encoded = {};
	struct erasure e;

	if (get(t->reader, &e) != 0 || !is_waiting(&e)) {
		return;
	}
	if (is_freed(t, e.newest)) {
		op.request_index = e.newest.index;
	} else if (e.oldest.index < e.newest.index && is_freed(t, e.oldest)) {
		op.request_index = e.oldest.index;
	} else {
		return;
	}
	fs_op_encode(&op, &encoded);
	t->propose(t, buffer_bytes(&encoded));
}

/* A purge may have detached chunks since the leader has looked. If the request
 * lies between the recorded ones, those of the newest must be gone. */
int op_erase(struct change *c)
{
	uint64_t index = c->op->request_index;
	struct erasure e;
	int rc = get(c->r, &e);

	if (rc != 0 || index <= e.freed || index < e.oldest.index ||
	    index > e.newest.index) {
		return rc;
	}
	rc = orphan_find_detached(c->r, index == e.oldest.index
						? e.oldest.id_end
						: e.newest.id_end);
	if (rc != -ENOENT) {
		return rc;
	}
	e.freed = index;
	e.oldest = e.newest;
	put(c, &e);
	return 0;
}
