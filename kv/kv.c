/* SPDX-License-Identifier: Apache-2.0 */
/* kv.c - opens and closes kv, and runs its maintenance thread.
 *
 * At open, the node first locks and reads the data directory. Then the state is
 * loaded (open_state.c). Only after that do threads start. */
#include "kv/kv.h"

#include <fcntl.h>
#include <time.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/os/descriptors.h"
#include "base/os/heap_trim.h"
#include "base/thread.h"
#include "base/wait.h"
#include "kv/apply/command.h"
#include "kv/backup/backup.h"
#include "kv/kv_internal.h"
#include "kv/state/damaged_state.h"
#include "kv/state/open_state.h"
#include "kv/state/unfinished_file.h"
#include "kv/store/swappable_store.h"

enum {
	CLOSE_MS = 1000,       /* to wait for the end of the session */
	MAINTENANCE_MS = 1000, /* between two rounds of that thread at most */
};

static int open_rocksdb(void *, const char *path, struct store **store,
			struct buffer *problem)
{
	return store_open_rocksdb(path, store, problem);
}

static int peek_rocksdb(void *, const char *path, struct store **store,
			struct buffer *problem)
{
	return store_peek_rocksdb(path, store, problem);
}

const struct kv_backend kv_backend_rocksdb = {
	.store_open = open_rocksdb,
	.store_peek = peek_rocksdb,
};

int kv_open(const struct kv_config *config, struct kv **kv,
	    struct buffer *problem)
{
	return kv_open_on(config, &kv_backend_rocksdb, kv, problem);
}

/* --- Memory --------------------------------------------------------------- */

static struct kv *kv_new(const struct kv_config *config)
{
	struct kv *kv = mem_zalloc(sizeof *kv);

	kv->machine = *config->machine;
	kv->name = mem_strdup(config->name);
	kv->data = mem_strdup(config->data);
	kv->directory = -1;
	kv->timeout_ms = config->timeout_ms;
	kv->session_ms = config->session_ms;
	kv->failed = config->failed;
	kv->repair_wanted = config->repair_wanted;
	kv->is_shutting_down = config->is_shutting_down;
	kv->context = config->context;
	pthread_mutex_init(&kv->lock, nullptr);
	pthread_mutex_init(&kv->state_file_lock, nullptr);
	wait_init(&kv->apply_thread.wake);
	wait_init(&kv->maintenance_wake);
	wait_init(&kv->eraser.wake);
	wait_init(&kv->session.ended);
	wait_init(&kv->apply_thread.installed);
	proposals_init(&kv->proposals);
	barriers_init(&kv->barriers, kv->timeout_ms);
	feed_init(&kv->feed);
	kv_read_lease_init(&kv->read_lease);
	usage_scan_init(&kv->usage);
	verifier_init(&kv->verifier);
	kv->session.opening = 1;
	kv->route.lost_ms = clock_ms();
	return kv;
}

static void kv_free(struct kv *kv)
{
	kv_changes_deinit(kv);
	cluster_trace_deinit(&kv->tracing);
	kv_queue_deinit(&kv->apply_thread.queue);
	kv_route_deinit(&kv->route);
	applier_deinit(&kv->applier);
	feed_deinit(&kv->feed);
	kv_read_lease_deinit(&kv->read_lease);
	usage_scan_deinit(&kv->usage);
	verifier_deinit(kv);
	buffer_deinit(&kv->repair_turn.members);
	keepalives_reset(&kv->keepalives);
	if (kv->store != nullptr) {
		kv->store->ops->close(kv->store);
	}
	if (kv->node != nullptr) {
		node_close(kv->node);
	}
	pthread_cond_destroy(&kv->apply_thread.installed);
	pthread_cond_destroy(&kv->session.ended);
	pthread_cond_destroy(&kv->maintenance_wake);
	pthread_cond_destroy(&kv->eraser.wake);
	pthread_cond_destroy(&kv->apply_thread.wake);
	pthread_mutex_destroy(&kv->state_file_lock);
	pthread_mutex_destroy(&kv->lock);
	descriptors_close_one(&kv->directory);
	mem_free(kv->data);
	mem_free(kv->name);
	mem_free(kv);
}

/* --- The maintenance thread ----------------------------------------------- */

/* Do the work that may block and that no caller waits for: flushes, the
 * leader's tasks, the removal of replaced states, and trimming the heap. */
static void *maintenance_main(void *context)
{
	struct kv *kv = context;
	struct heap_trim trim = {};
	bool stopping;

	do {
		bool must_flush;
		bool must_run_tasks;

		pthread_mutex_lock(&kv->lock);
		if (!kv->stopping && !kv->tasks.are_due &&
		    (kv->flusher.has_failed || !flusher_is_due(kv))) {
			wait_at_most(&kv->maintenance_wake, &kv->lock,
				     MAINTENANCE_MS);
		}
		stopping = kv->stopping;
		must_flush = flusher_is_due(kv) && !stopping;
		kv->flusher.is_requested = false;
		must_run_tasks = kv->tasks.are_due && !stopping;
		kv->tasks.are_due = false;
		pthread_mutex_unlock(&kv->lock);
		if (!stopping) {
			flusher_watch(kv);
			eraser_watch(kv);
		}
		if (must_run_tasks) {
			leader_tasks_run(kv);
		}
		if (must_flush) {
			flusher_run(kv);
			heap_trim_request(&trim); /* for the write buffers */
		}
		(void)swappable_sweep(kv->store);
		if (!stopping) {
			(void)heap_trim_watch(&trim, clock_ms(),
					      heap_trim_processor_ms());
		}
	} while (!stopping);
	return nullptr;
}

/* --- Opening and closing -------------------------------------------------- */

static void stop_threads(struct kv *kv)
{
	pthread_mutex_lock(&kv->lock);
	kv->stopping = true;
	pthread_cond_broadcast(&kv->apply_thread.wake);
	pthread_cond_broadcast(&kv->maintenance_wake);
	pthread_cond_broadcast(&kv->usage.wake);
	pthread_cond_broadcast(&kv->verifier.wake);
	pthread_cond_broadcast(&kv->eraser.wake);
	pthread_cond_broadcast(&kv->apply_thread.installed);
	pthread_mutex_unlock(&kv->lock);
	pthread_join(kv->apply_thread.thread, nullptr);
	pthread_join(kv->maintenance_thread, nullptr);
	pthread_join(kv->usage.thread, nullptr);
	pthread_join(kv->verifier.thread, nullptr);
	eraser_join(kv);
}

static int start_node(struct kv *kv)
{
	const struct repair_turn *turn = &kv->repair_turn;
	struct node_state state = {.applied = kv->applier.applied.index};
	CLEANUP(buffer_deinit) struct buffer members = {};
	int rc = membership_load(&kv->store->reader, &state.members_index,
				 &members);

	if (rc != 0) {
		return rc;
	}
	state.members = buffer_bytes(&members);
	if (turn->is_awaited) {
		state.applied = turn->applied;
		state.members = buffer_bytes(&turn->members);
		state.members_index = turn->members_index;
	}
	kv_read_lease_start(kv);
	return node_start(kv->node, &state);
}

static int start(struct kv *kv, struct buffer *problem)
{
	int rc;

	atomic_store(&kv->running, true);
	if (thread_try_start(&kv->apply_thread.thread, "raftfs-apply",
			     kv_apply_main, kv) != 0) {
		buffer_printf(problem, "cannot start a thread");
		return STATUS_IO;
	}
	thread_start(&kv->maintenance_thread, "raftfs-maintain",
		     maintenance_main, kv);
	thread_start(&kv->usage.thread, "raftfs-usage", usage_scan_main, kv);
	thread_start(&kv->verifier.thread, "raftfs-verify", verifier_main, kv);
	rc = start_node(kv);
	kv_damaged(kv, rc,
		   "the state database is damaged: its list of members does "
		   "not read");
	if (rc != 0) {
		buffer_printf(problem, "the node does not start: %s",
			      status_text(rc));
		stop_threads(kv);
	}
	return rc;
}

/* Refuse a directory in which a restoration or recovery was interrupted. */
static int check_finished(const char *data, struct buffer *problem)
{
	if (!unfinished_exists(data)) {
		return 0;
	}
	buffer_printf(problem,
		      "a restoration or recovery in %s was cut short: remove "
		      "the directory and restore again, or recover again",
		      data);
	return STATUS_CORRUPT;
}

/* Called right after the node has locked the directory. */
static int open_directory(struct kv *kv, struct buffer *problem)
{
	kv->directory = open(kv->data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (kv->directory >= 0) {
		return 0;
	}
	buffer_printf(problem, "cannot open the directory %s", kv->data);
	return STATUS_IO;
}

static int load(struct kv *kv, bool repair, bool *damaged,
		struct buffer *problem)
{
	int rc = kv_set_aside(kv, problem);

	if (rc != 0) {
		return rc;
	}
	if (repair) {
		repair_turn_load(kv);
	}
	rc = kv_load(kv, problem);
	*damaged = rc == STATUS_CORRUPT && kv_record_damage(kv, problem);
	return rc;
}

/* *damaged is set if the data is damaged, and that has been recorded. */
static int prepare(const struct kv_config *config,
		   const struct kv_backend *backend, bool repair,
		   struct kv **prepared, bool *damaged, struct buffer *problem)
{
	struct kv *kv = kv_new(config);
	struct node_peer peers[LIMIT_PEERS];
	struct node_config node = backend->node != nullptr
					  ? *backend->node
					  : (struct node_config){};
	int rc = config->peer_count <= LIMIT_PEERS ? 0 : STATUS_INVALID;

	node.name = config->name;
	node.data = config->data;
	node.listen = config->listen;
	node.peers = peers;
	node.peer_count = config->peer_count;
	node.snapshot_rate = config->snapshot_rate;
	node.only_loopback = config->only_loopback;
	node.joins_unencrypted = config->joins_unencrypted;
	node.avoids_leading = config->avoids_leading;
	node.repair = repair;
	node.join = config->join;
	node.secret = config->secret;
	node.invitation = config->invitation;
	node.client = &kv_client;
	node.context = kv;
	flusher_init(&kv->flusher, backend->flush_entries, backend->flush_ms);
	for (size_t i = 0; i < config->peer_count && rc == 0; i++) {
		peers[i].name = config->peers[i].name;
		peers[i].address = config->peers[i].address;
	}
	if (rc != 0) {
		buffer_printf(problem, "more than %d peers", LIMIT_PEERS);
	} else {
		rc = node_open(&node, &kv->node, problem);
	}
	if (rc == 0) {
		kv->backend = *backend;
		rc = open_directory(kv, problem);
	}
	if (rc == 0) {
		rc = load(kv, repair, damaged, problem);
	}
	if (rc != 0) {
		if (kv->node != nullptr) {
			node_forget(kv->node);
		}
		kv_free(kv);
		return rc;
	}
	*prepared = kv;
	return 0;
}

int kv_prepare(const struct kv_config *config, const struct kv_backend *backend,
	       bool repair, struct kv **prepared, struct buffer *problem)
{
	bool damaged = false;
	size_t start = problem->size;
	int rc = prepare(config, backend, repair, prepared, &damaged, problem);

	/* The next attempt waits for the turn of this node. If it cannot, the one
	 * after it begins the repair. */
	for (int i = 0; i < 2 && damaged; i++) {
		damaged = false;
		problem->size = start;
		rc = prepare(config, backend, repair, prepared, &damaged,
			     problem);
	}
	return rc;
}

void kv_drop(struct kv *kv)
{
	kv_free(kv);
}

static int open_once(const struct kv_config *config,
		     const struct kv_backend *backend, struct kv **opened,
		     struct buffer *problem)
{
	struct kv *kv;
	int rc = check_finished(config->data, problem);

	if (rc == 0) {
		rc = kv_prepare(config, backend, true, &kv, problem);
	}
	if (rc != 0) {
		return rc;
	}
	if (config->locked != nullptr) {
		config->locked(config->context);
	}
	kv_continue_session(kv, &config->session_resume);
	/* A mount that is taken over has calls whose deadlines must be kept. */
	kv->repair_turn.is_opening = kv->repair_turn.is_awaited &&
				     config->session_resume.deadline_ms == 0;
	rc = start(kv, problem);
	if (rc != 0) {
		node_forget(kv->node);
		kv_free(kv);
		return rc;
	}
	*opened = kv;
	return 0;
}

int kv_open_on(const struct kv_config *config, const struct kv_backend *backend,
	       struct kv **opened, struct buffer *problem)
{
	struct kv_config again = *config;
	struct kv *kv = nullptr;
	int rc = open_once(config, backend, &kv, problem);

	if (rc == 0 && kv->repair_turn.is_opening && repair_turn_await(kv)) {
		kv_close(kv);
		again.locked = nullptr;
		rc = open_once(&again, backend, &kv, problem);
	}
	if (rc == 0) {
		*opened = kv;
	}
	return rc;
}

/* Wait until the end of the session is applied, for a second at most. Lock
 * held. */
static void await_end(struct kv *kv)
{
	struct timespec until = wait_until(CLOSE_MS);
	int rc = 0;

	while (kv->proposals.session != 0 && rc == 0) {
		rc = pthread_cond_timedwait(&kv->session.ended, &kv->lock,
					    &until);
	}
}

static void end_session(struct kv *kv)
{
	bool ask;

	pthread_mutex_lock(&kv->lock);
	kv->closing = true;
	ask = kv->proposals.session != 0 && kv->route.is_open;
	if (ask) {
		kv_route_push(kv, command_end(kv->proposals.session));
	}
	pthread_mutex_unlock(&kv->lock);
	if (ask) {
		node_wake(kv->node);
		pthread_mutex_lock(&kv->lock);
		await_end(kv);
		pthread_mutex_unlock(&kv->lock);
	}
}

static void end_waiting(struct kv *kv)
{
	struct proposal_list answers = TAILQ_HEAD_INITIALIZER(answers);
	struct barrier_list barriers = TAILQ_HEAD_INITIALIZER(barriers);

	pthread_mutex_lock(&kv->lock);
	proposals_end(&kv->proposals, &answers);
	barriers_end(&kv->barriers, STATUS_ENDED, &barriers);
	pthread_mutex_unlock(&kv->lock);
	proposals_tell(&answers);
	barriers_tell(&barriers);
}

/* If this fails, the next start applies the entries from the log again. */
static void flush_last(struct kv *kv)
{
	CLEANUP(buffer_deinit) struct buffer problem = {};
	int rc = flusher_flush(kv, &problem);

	if (rc == STATUS_NO_SPACE) {
		log_warn("%s; nothing is lost", buffer_text(&problem));
	} else if (rc != 0) {
		log_error("%s", buffer_text(&problem));
	}
}

void kv_close(struct kv *kv)
{
	end_session(kv);
	atomic_store(&kv->ending, true);
	kv_backup_interrupt(kv, nullptr);
	kv_backup_join(kv);
	/* The node stops last, because the threads may call it until then. */
	stop_threads(kv);
	/* Nothing more is applied, so the outcome of these calls cannot become
	 * known. They must not wait for the node, which first finishes its
	 * saves, however slow the disk is. */
	end_waiting(kv);
	node_stop(kv->node);
	flush_last(kv);
	kv_free(kv);
}
