/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/inotify/close_queue.h"

#include <sys/param.h>

#include "base/mem.h"
#include "fs/tree/journal/closes.h"

enum { AGAIN_MS = 1000 };

struct close_queue {
	struct mount_common *common;
	struct handles *handles;
	struct work work;
	pthread_mutex_t lock;
	struct buffer inos; /* uint64_t, oldest first */
	bool is_queued;	    /* `work` is submitted */
	uint64_t due_ms;    /* when they get an entry of their own */
};

/* An FS_OP_CLOSE in progress. */
struct sending {
	struct close_queue *queue;
	struct buffer inos;
};

/* --- The queue ------------------------------------------------------------ */

static void put(struct close_queue *q, struct bytes inos, uint64_t delay_ms)
{
	pthread_mutex_lock(&q->lock);
	if (q->inos.size == 0) {
		q->due_ms = clock_ms() + delay_ms;
	}
	buffer_append_bytes(&q->inos, inos);
	if (!q->is_queued && !q->common->stopping) {
		q->is_queued = true;
		mount_busy(q->common);
		workers_submit_later(&q->common->workers, &q->work);
	}
	pthread_mutex_unlock(&q->lock);
}

/* Move as many closes as fit into op, and copy them to `taken`. */
static bool take(struct close_queue *q, struct fs_op *op, struct buffer *taken)
{
	size_t size;

	pthread_mutex_lock(&q->lock);
	size = MIN(q->inos.size, sizeof op->closed);
	if (size > 0) {
		memcpy(op->closed, q->inos.data, size);
		buffer_append(taken, q->inos.data, size);
		q->inos.size -= size;
		memmove(q->inos.data, q->inos.data + size, q->inos.size);
	}
	pthread_mutex_unlock(&q->lock);
	op->closed_count = size / sizeof op->closed[0];
	return size > 0;
}

static void settle(struct close_queue *q, struct buffer *taken, int status)
{
	if (status != 0 && taken->size > 0) {
		put(q, buffer_bytes(taken), AGAIN_MS);
	}
	buffer_deinit(taken);
}

void close_queue_add(struct close_queue *q, uint64_t ino)
{
	put(q, bytes_of(&ino, sizeof ino), WORKERS_LATER_MS);
}

/* --- Entries of their own ------------------------------------------------- */

static void sent(void *context, int status, struct bytes)
{
	struct sending *s = context;
	struct mount_common *c = s->queue->common;

	settle(s->queue, &s->inos, status);
	mem_free(s);
	mount_done(c);
}

void close_queue_propose(struct close_queue *q, struct fs_op *op, kv_done done,
			 void *context)
{
	struct mount_common *c = q->common;
	CLEANUP(buffer_deinit) struct buffer encoded = {};

	op->kind = FS_OP_CLOSE;
	op->origin =
		(struct fs_origin){.uid = FS_UID_UNKNOWN, .is_mount = true};
	memcpy(op->origin.node, c->node_name, sizeof op->origin.node);
	fs_op_encode(op, &encoded);
	(void)kv_propose(c->kv, buffer_bytes(&encoded),
			 clock_ms() + c->config->timeout_ms, done, context);
}

static bool send_some(struct close_queue *q)
{
	struct sending s = {.queue = q};
	struct fs_op op = {};

	if (!take(q, &op, &s.inos)) {
		return false;
	}
	mount_busy(q->common);
	close_queue_propose(q, &op, sent, mem_copy(&s, sizeof s));
	return true;
}

/* A proposal that fails at once puts its closes back. So the number of entries
 * is fixed first, or the loop might never end. */
static void run(struct work *work)
{
	struct close_queue *q = CONTAINER_OF(work, struct close_queue, work);
	struct mount_common *c = q->common;
	size_t entries = 0;
	bool is_queued;

	pthread_mutex_lock(&q->lock);
	if (clock_ms() >= q->due_ms && !c->stopping) {
		entries =
			howmany(q->inos.size, FS_PURGE_MAX * sizeof(uint64_t));
	}
	pthread_mutex_unlock(&q->lock);
	while (entries > 0 && send_some(q)) {
		entries--;
	}
	pthread_mutex_lock(&q->lock);
	is_queued = q->is_queued = q->inos.size > 0 && !c->stopping;
	pthread_mutex_unlock(&q->lock);
	if (is_queued) {
		workers_submit_later(&c->workers, work);
	} else {
		mount_done(c);
	}
}

/* As many as an operation would have carried. */
void close_queue_flush(struct close_queue *q)
{
	(void)send_some(q);
}

/* --- Other entries -------------------------------------------------------- */

static bool writes(const struct fs_op *op)
{
	switch (op->kind) {
	case FS_OP_WRITE:
	case FS_OP_PATCH:
	case FS_OP_ALLOCATE:
	case FS_OP_PUNCH:
	case FS_OP_ZERO:
	case FS_OP_COPY:
		return true;
	default:
		return op->kind == FS_OP_SETATTR && (op->valid & FS_SET_SIZE);
	}
}

void close_queue_load(struct close_queue *q, struct close_load *load,
		      struct handle *handle, struct fs_op *op)
{
	struct mount_common *c = q->common;
	bool marks = op->kind == FS_OP_CREATE;

	if (handle != nullptr && writes(op)) {
		marks = handle_record_write(q->handles, handle,
					    kv_session(c->kv));
	}
	op->flags |= marks && handles_may_mark(q->handles) ? FS_UNCLOSED : 0;
	load->marked = marks ? handle : nullptr;
	(void)take(q, op, &load->closes);
}

void close_queue_unload(struct close_queue *q, struct close_load *load,
			int status, int error)
{
	if (load->marked != nullptr && error == 0) {
		handle_record_mark(q->handles, load->marked,
				   kv_session(q->common->kv));
	}
	load->marked = nullptr;
	settle(q, &load->closes, status);
}

/* --- Life cycle ----------------------------------------------------------- */

struct close_queue *close_queue_new(struct mount_common *common,
				    struct handles *handles)
{
	struct close_queue *q = mem_zalloc(sizeof *q);

	q->common = common;
	q->handles = handles;
	q->work.run = run;
	pthread_mutex_init(&q->lock, nullptr);
	return q;
}

void close_queue_free(struct close_queue *q)
{
	buffer_deinit(&q->inos);
	pthread_mutex_destroy(&q->lock);
	mem_free(q);
}

void close_queue_resume(struct close_queue *q)
{
	struct mount_common *c = q->common;
	CLEANUP(buffer_deinit) struct buffer inos = {};
	uint64_t ino;
	int rc = fs_unclosed(kv_newest(c->kv), kv_session(c->kv), &inos);

	for (size_t pos = 0; rc == 0 && pos < inos.size; pos += sizeof ino) {
		memcpy(&ino, inos.data + pos, sizeof ino);
		if (!handles_has_writer(q->handles, ino)) {
			close_queue_add(q, ino);
		}
	}
}
