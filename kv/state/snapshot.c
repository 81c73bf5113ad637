/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/state/snapshot.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/directory.h"
#include "base/log.h"
#include "base/mem.h"
#include "kv/cluster_time.h"
#include "kv/kv_internal.h"
#include "kv/state/damaged_state.h"
#include "kv/store/swappable_store.h"

/* --- Making a snapshot ---------------------------------------------------- */

/* verify: read the whole state as well. */
static int read_info(struct kv *kv, const char *directory, bool verify,
		     struct snap_info *info)
{
	CLEANUP(buffer_deinit) struct buffer problem = {};
	struct applied applied = {};
	struct store *store;
	int rc = kv->backend.store_peek(kv->backend.context, directory, &store,
					&problem);

	if (rc == 0) {
		rc = applied_load(&store->reader, &applied);
		if (rc == 0) {
			rc = membership_load(&store->reader,
					     &info->members_index,
					     &info->members);
		}
		if (rc == 0 && verify) {
			rc = kv_verify(kv, store);
		}
		store->ops->close(store);
	}
	info->pos.index = applied.index;
	info->pos.term = applied.term;
	if (rc != 0) {
		log_error("the snapshot in %s cannot be read: %s", directory,
			  problem.size > 0 ? buffer_text(&problem)
					   : status_text(rc));
	}
	return rc;
}

int kv_snapshot_make(struct kv *kv, const char *directory,
		     struct snap_info *info)
{
	uint64_t began = clock_ms();
	int rc;

	if (atomic_load(&kv->applied) == 0) {
		return STATUS_NOT_READY;
	}
	rc = kv->store->ops->checkpoint(kv->store, directory);
	if (rc != 0) {
		log_error("cannot make a snapshot in %s: %s", directory,
			  status_text(rc));
	} else {
		/* The files are sent as they are, so damage must not spread. */
		rc = read_info(kv, directory, true, info);
		if (rc != 0) {
			(void)directory_remove(directory);
		}
	}
	if (rc != 0) {
		return rc;
	}
	log_info("snapshot made index=%" PRIu64 " term=%" PRIu64 " ms=%" PRIu64,
		 info->pos.index, info->pos.term, clock_ms() - began);
	return 0;
}

void kv_snapshot_damaged(struct kv *kv)
{
	kv_damaged(kv, STATUS_CORRUPT,
		   "the state database is damaged: a snapshot of it does not "
		   "read");
}

int kv_on_snapshot(void *context, const char *directory, struct snap_info *info)
{
	int rc = kv_snapshot_make(context, directory, info);

	if (rc == STATUS_CORRUPT) {
		kv_snapshot_damaged(context);
	}
	return rc;
}

/* --- Installing a snapshot: on the disk ----------------------------------- */

static int check_directory(struct kv *kv, const char *directory,
			   struct raft_pos pos)
{
	struct snap_info info = {.pos = {}};
	int rc = read_info(kv, directory, false, &info);

	if (rc == 0 &&
	    (info.pos.index != pos.index || info.pos.term != pos.term)) {
		log_error("the snapshot in %s ends at index %" PRIu64
			  " of term %" PRIu64 ", not at %" PRIu64
			  " of %" PRIu64,
			  directory, info.pos.index, info.pos.term, pos.index,
			  pos.term);
		rc = STATUS_CORRUPT;
	}
	buffer_deinit(&info.members);
	return rc;
}

/* The sender has read every key when it made the snapshot. So only the bytes of the
 * files can have changed since, and their checksums show that. */
int kv_on_verify(void *context, const char *directory, store_pace goes_on,
		 void *caller)
{
	struct kv *kv = context;
	CLEANUP(buffer_deinit) struct buffer problem = {};
	struct store *store;
	int rc = kv->backend.store_peek(kv->backend.context, directory, &store,
					&problem);

	if (rc == 0) {
		rc = store->ops->scrub(store, goes_on, caller);
		store->ops->close(store);
	} else {
		log_error("the received snapshot does not open: %s",
			  buffer_text(&problem));
	}
	return rc;
}

/* On a full disk a received snapshot is kept until there is free space to open
 * it. Return 0 to try again, or STATUS_ENDED. */
static int await_space(struct kv *kv, bool *waited, struct buffer *problem)
{
	if (!*waited) {
		log_warn("the snapshot waits for free space on the disk");
	}
	*waited = true;
	buffer_reset(problem);
	node_space_look(kv->node);
	(void)node_space_has(kv->node, kv->store->ops->need(kv->store));
	return kv_space_pause(kv, &kv->apply_thread.installed) ? 0
							       : STATUS_ENDED;
}

/* Open the state at its new place, unless it is open, and record that place in
 * the state file. */
static int open_and_record(struct kv *kv, const char *path,
			   const struct state_file *next, struct store **store,
			   struct buffer *problem)
{
	int rc = 0;

	if (*store == nullptr) {
		rc = kv->backend.store_open(kv->backend.context, path, store,
					    problem);
	}
	if (rc != 0) {
		*store = nullptr;
		return rc;
	}
	return state_file_save(kv->directory, kv->data, next, problem);
}

/* Move the directory to its place and use it. STATUS_ENDED: the node stops, and
 * the old state is still in use. state_file_lock held. */
static int take_directory(struct kv *kv, const char *directory,
			  const char *path, const struct state_file *next,
			  struct store **store)
{
	CLEANUP(buffer_deinit) struct buffer problem = {};
	bool waited = false;
	int rc = directory_remove(path);

	*store = nullptr;
	if (rc == 0) {
		rc = directory_move(directory, path);
	}
	while (rc == 0) {
		rc = open_and_record(kv, path, next, store, &problem);
		if (rc != STATUS_NO_SPACE) {
			break;
		}
		rc = await_space(kv, &waited, &problem);
	}
	if (rc != 0 && *store != nullptr) {
		(*store)->ops->close(*store);
	}
	if (rc != 0 && rc != STATUS_ENDED) {
		log_error("cannot install the snapshot in %s: %s", directory,
			  problem.size > 0 ? buffer_text(&problem)
					   : status_text(rc));
	}
	return rc;
}

/* Let the apply thread install the state. False: that thread has exited. */
static bool hand_over(struct kv *kv, struct kv_install *install)
{
	bool handed;

	pthread_mutex_lock(&kv->lock);
	handed = !kv->stopping;
	if (handed) {
		CHECK(kv->apply_thread.install == nullptr);
		kv->apply_thread.install = install;
		pthread_cond_signal(&kv->apply_thread.wake);
		while (!install->done) {
			pthread_cond_wait(&kv->apply_thread.installed,
					  &kv->lock);
		}
	}
	pthread_mutex_unlock(&kv->lock);
	return handed;
}

/* state_file_lock held. */
static int load(struct kv *kv, const char *directory, struct raft_pos pos)
{
	struct state_file next = {
		.directory = kv->state_file.directory + 1,
		.index = pos.index,
		.term = pos.term,
		.installed = true,
	};
	struct kv_install install = {.pos = pos};
	char *path = state_file_directory(kv->data, &next);
	int rc = take_directory(kv, directory, path, &next, &install.store);

	if (rc == 0 && kv->repair_turn.is_awaited) {
		repair_turn_on_replaced(kv);
	}
	if (rc == 0) {
		kv->state_file = next;
		install.path = path;
		if (!hand_over(kv, &install)) {
			install.store->ops->close(install.store);
			rc = STATUS_ENDED;
		}
	}
	mem_free(path);
	return rc;
}

int kv_on_load(void *context, const char *directory, struct raft_pos pos)
{
	struct kv *kv = context;
	uint64_t began = clock_ms();
	int rc = check_directory(kv, directory, pos);

	if (rc != 0) {
		return STATUS_CORRUPT;
	}
	kv_read_lease_on_load(kv, pos.index);
	pthread_mutex_lock(&kv->state_file_lock);
	rc = load(kv, directory, pos);
	pthread_mutex_unlock(&kv->state_file_lock);
	if (rc == 0) {
		log_info("snapshot installed index=%" PRIu64 " term=%" PRIu64
			 " ms=%" PRIu64,
			 pos.index, pos.term, clock_ms() - began);
	}
	return rc;
}

/* --- Installing a snapshot: proposals and readers ------------------------- */

/* What the new state contains about this node's proposals. */
struct outcomes {
	bool has_root;
	bool live;    /* the session in use still exists */
	bool is_kept; /* it has ended, but its results are there */
	struct {
		uint64_t number;
		size_t start;
		size_t size;
	} *results;
	size_t count;
	struct buffer bytes;
	struct session used; /* if it is live or kept */
	struct session own;  /* id 0: none */
	raft_id self;
};

static bool find_own(void *context, const struct session *s)
{
	struct outcomes *f = context;

	if (s->owner.incarnation == f->self) {
		f->own = *s;
	}
	return f->own.id == 0;
}

/* Find the results of the numbers [low, next) of a session. */
static int find_results(struct kv_reader *r, uint64_t session, uint64_t low,
			uint64_t next, struct outcomes *f)
{
	CLEANUP(buffer_deinit) struct buffer value = {};
	int rc = 0;

	f->results = mem_alloc((next - low + 1) * sizeof f->results[0]);
	for (uint64_t n = low; n < next && rc == 0; n++) {
		rc = result_load(r, session, n, &value);
		if (rc == 0) {
			f->results[f->count].number = n;
			f->results[f->count].start = f->bytes.size;
			f->results[f->count].size = value.size;
			f->count++;
			buffer_append_bytes(&f->bytes, buffer_bytes(&value));
		}
		rc = rc == STATUS_NOT_FOUND ? 0 : rc;
	}
	return rc;
}

/* Only this thread changes sessions. Proposals that are handed over from now on
 * cannot be in the snapshot, because that exists already. */
static int find_outcomes(struct kv *kv, struct outcomes *f)
{
	struct kv_reader *r = &kv->store->reader;
	struct record_key has_root = record_has_root();
	CLEANUP(buffer_deinit) struct buffer value = {};
	uint64_t session;
	uint64_t low;
	uint64_t next;
	int rc;

	pthread_mutex_lock(&kv->lock);
	session = kv->proposals.session;
	low = kv->proposals.low;
	next = kv->proposals.next;
	pthread_mutex_unlock(&kv->lock);

	f->self = kv->identity.self;
	rc = kv_get(r, record_bytes(&has_root), &value);
	f->has_root = rc == 0;
	if (rc == 0 || rc == STATUS_NOT_FOUND) {
		rc = session_each(r, find_own, f);
	}
	if (rc == 0 && session != 0) {
		rc = session_load(r, session, &f->used);
		f->live = rc == 0;
		rc = rc == STATUS_NOT_FOUND ? 0 : rc;
	}
	if (rc == 0 && session != 0 && !f->live) {
		rc = kept_session_load(r, session, &f->used);
		f->is_kept = rc == 0;
		rc = rc == STATUS_NOT_FOUND ? 0 : rc;
	}
	if (rc == 0 && (f->live || f->is_kept)) {
		rc = find_results(r, session, low, next, f);
	}
	return rc;
}

/* Settle this node's proposals (IS3). Lock held. */
static void settle(struct kv *kv, const struct outcomes *f,
		   struct proposal_list *answers)
{
	struct proposals *p = &kv->proposals;

	kv->has_root = f->has_root;
	rollback_check_session(kv, &f->used, answers);
	for (size_t i = 0; i < f->count; i++) {
		struct bytes result =
			f->results[i].size == 0
				? bytes_of("", 0)
				: bytes_of(f->bytes.data + f->results[i].start,
					   f->results[i].size);

		proposals_applied(p, p->session, f->results[i].number, result,
				  answers);
	}
	if (p->session != 0 && !f->live) {
		client_session_on_ended(kv);
		if (f->is_kept) {
			proposals_ended(p, p->session, answers);
		} else {
			proposals_lost(p, answers);
		}
	}
	if (f->own.id != 0) {
		client_session_on_opened(kv, f->own.id, &f->own.owner, answers);
		rollback_check_session(kv, &f->own, answers);
	}
}

static void tell(struct kv *kv, const struct outcomes *f,
		 struct kv_install *install)
{
	struct proposal_list answers = TAILQ_HEAD_INITIALIZER(answers);
	struct barrier_list barriers = TAILQ_HEAD_INITIALIZER(barriers);
	uint64_t index = kv->applier.applied.index;
	bool wake;

	feed_gap(&kv->feed, index);
	eraser_on_installed(kv);
	verifier_on_installed(kv);
	pthread_mutex_lock(&kv->lock);
	settle(kv, f, &answers);
	flusher_on_installed(kv);
	atomic_store(&kv->level, kv->applier.level);
	kv_publish_clock(kv);
	atomic_store(&kv->applied, index);
	barriers_applied(&kv->barriers, index, &barriers);
	wake = kv_route_has_entry(kv, clock_ms());
	pthread_mutex_unlock(&kv->lock);
	proposals_tell(&answers);
	barriers_tell(&barriers);
	if (wake) {
		node_wake(kv->node);
	}
	pthread_mutex_lock(&kv->lock);
	kv->apply_thread.install = nullptr;
	install->done = true;
	pthread_cond_signal(&kv->apply_thread.installed);
	pthread_mutex_unlock(&kv->lock);
}

void kv_install(struct kv *kv, struct kv_install *install)
{
	struct outcomes f = {.has_root = false};
	int rc;

	CHECK(install->pos.index > kv->applier.applied.index);
	swappable_replace(kv->store, install->store, install->path);
	kv->repair_turn.is_awaited = false;
	rc = applier_reload(&kv->applier);
	if (rc == 0) {
		CHECK(kv->applier.applied.index == install->pos.index);
		rc = find_outcomes(kv, &f);
	}
	kv_exit_if_damaged(kv, rc, "the installed state is damaged");
	if (rc != 0) {
		log_fatal("the installed state in %s does not read: %s",
			  install->path, status_text(rc));
	}
	tell(kv, &f, install);
	buffer_deinit(&f.bytes);
	mem_free(f.results);
}

/* --- After a crash -------------------------------------------------------- */

static bool is_stray(const struct kv *kv, const char *name)
{
	uint64_t directory;
	int end = 0;
	bool is_state =
		sscanf(name, "state-%" SCNu64 "%n", &directory, &end) == 1;

	return (is_state &&
		(directory != kv->state_file.directory || name[end] != 0)) ||
	       strcmp(name, "saving") == 0 || strncmp(name, "saving.", 7) == 0;
}

static int remove_stray(void *context, const char *name)
{
	const struct kv *kv = context;
	char *path;
	int rc;

	if (!is_stray(kv, name)) {
		return 0;
	}
	path = mem_printf("%s/%s", kv->data, name);
	rc = directory_remove(path);
	log_info("removed what was left of a replaced state name=%s", name);
	mem_free(path);
	return rc;
}

void kv_remove_strays(struct kv *kv)
{
	int rc = directory_list(kv->data, remove_stray, kv);

	if (rc != 0) {
		log_warn("cannot clean up the data directory: %s",
			 status_text(rc));
	}
}
