/* SPDX-License-Identifier: Apache-2.0 */
/* node.c - opens, starts and stops a node.
 *
 * node_open() checks everything it can before it changes anything: options,
 * port, directory, lock, identity and log, in this order. If a later step
 * fails, it removes what it has created in a new directory. The number of the
 * start is saved last, in `identity`. */
#include "raft/node/node.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/directory.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/os/descriptors.h"
#include "raft/node/node_internal.h"
#include "raft/node/options.h"
#include "raft/node/transfer/snap.h"

/* --- Open and close ------------------------------------------------------- */

static void free_node(struct node *n)
{
	event_loop_close(n);
	open_data_close(n);
	copied_data_close(n);
	committed_file_close(&n->files.committed_file);
	vote_file_close(&n->files.vote_file);
	reserve_close(&n->files.reserve);
	if (n->files.disk != nullptr) {
		n->files.disk->ops->free(n->files.disk);
	}
	descriptors_close_one(&n->listener.fd);
	lookups_forget(&n->listener.lookups);
	if (n->files.lock_fd >= 0) {
		if (n->files.clear_on_close) {
			data_directory_clear(n->files.path,
					     &n->files.data_directory);
		}
		/* Only now may another process begin. */
		close(n->files.lock_fd);
	}
	encryption_deinit(&n->encryption);
	inbox_deinit(&n->inbox);
	CHECK(pthread_mutex_destroy(&n->repair.mutex) == 0);
	CHECK(pthread_mutex_destroy(&n->published.mutex) == 0);
	mem_free(n->files.path);
	mem_free(n);
}

/* Does the log have this node's address? Otherwise the state has it, which is
 * read later. */
static bool knows_address(const struct node *n)
{
	struct log_state state;

	log_state(n->log, &state);
	return n->configs.index > 0 || state.base.index == 0;
}

/* Take the port before anything is changed. Whether a node with an identity may wait
 * for its address, or for encryption, is decided when that has been read. */
static int bind_early(struct node *n, bool is_idle, struct buffer *problem)
{
	/* If the node has an identity, the cluster may have another address for it than
	 * --peers. */
	bool may_be_member = directory_has(n->files.path, "identity");
	size_t start = problem->size;
	int rc;

	if (n->listener.wanted[0] == 0 ||
	    (may_be_member && !n->listener.given)) {
		return 0;
	}
	rc = listener_bind(n, n->listener.wanted, !may_be_member, problem);
	if ((rc == STATUS_INVALID ||
	     (rc == STATUS_DENIED && n->encryption.secret.size > 0)) &&
	    may_be_member && !is_idle) {
		problem->size = start;
		return 0;
	}
	return rc;
}

int node_open(const struct node_config *config, struct node **node,
	      struct buffer *problem)
{
	struct node *n = mem_zalloc(sizeof *n);
	int rc;

	n->files.lock_fd = n->listener.fd = -1;
	n->options.logs_steps = getenv("RAFTFS_TRACE") != nullptr;
	inbox_init(&n->inbox);
	encryption_init(&n->encryption, config);
	CHECK(pthread_mutex_init(&n->published.mutex, nullptr) == 0);
	CHECK(pthread_mutex_init(&n->repair.mutex, nullptr) == 0);
	n->repair.enabled = config->repair;
	stamper_follow(&n->stamper, clock_ns());
	n->restored.process_nonce = random_id();
	n->options.levels =
		(struct levels){LEVEL_FIRST, config->level_newest != 0
						     ? config->level_newest
						     : LEVEL_NEWEST};
	n->options.level_rest_ms = config->level_rest_ms != 0
					   ? config->level_rest_ms
					   : LIMIT_LEVEL_REST_MS;
	n->files.path = mem_strdup(config->data);

	rc = options_take(n, config, problem);
	if (rc == 0) {
		rc = bind_early(n, config->idle, problem);
	}
	if (rc == 0) {
		rc = data_directory_open(n->files.path,
					 &n->files.data_directory, problem);
	}
	if (rc == 0) {
		rc = open_data(n, config->name, problem);
	}
	if (rc == 0 && !n->identity.founded) {
		rc = options_check_founders(n, problem);
	}
	if (rc == 0 && !config->idle && knows_address(n)) {
		rc = listener_bind_known(n, problem);
	}
	if (rc != 0) {
		n->files.clear_on_close = n->files.data_directory.fresh;
		if (n->files.data_directory.made && n->files.lock_fd < 0) {
			(void)rmdir(n->files.path);
		}
		free_node(n);
		return rc;
	}
	node_status_publish(n);
	*node = n;
	return 0;
}

/* An attempt to join that has come to nothing must not be in the way of the next. */
void node_close(struct node *n)
{
	/* It has never voted or acknowledged anything (data_directory.h, DD3). */
	n->files.clear_on_close =
		n->files.clear_on_close ||
		((n->ending.denied || n->options.join[0] != 0) &&
		 n->files.data_directory.fresh && !n->identity.founded);
	free_node(n);
}

void node_forget(struct node *n)
{
	n->files.clear_on_close = n->files.data_directory.fresh;
}

void node_identity(const struct node *n, struct node_identity *identity)
{
	identity->self = n->identity.self;
	identity->boot = n->identity.boot;
	identity->process_nonce = n->restored.process_nonce;
	memcpy(identity->cluster, n->identity.founding.cluster,
	       sizeof identity->cluster);
}

void node_log(const struct node *n, raft_index *base, raft_index *commit,
	      raft_index *last)
{
	struct log_state state;

	log_state(n->log, &state);
	*base = state.base.index;
	*commit = start_commit_index(n, &state);
	*last = state.last;
}

void node_space_look(struct node *n)
{
	reserve_look(&n->files.reserve, clock_ms());
}

bool node_space_has(struct node *n, uint64_t bytes)
{
	return reserve_has(&n->files.reserve, bytes);
}

void node_space_refused(struct node *n, uint64_t bytes)
{
	(void)reserve_refused(&n->files.reserve, bytes);
}

uint64_t node_space_pace(const struct node *n)
{
	return reserve_pace(&n->files.reserve);
}

bool node_space_low(const struct node *n)
{
	return reserve_is_low(&n->files.reserve);
}

bool node_space_tight(const struct node *n)
{
	return reserve_is_tight(&n->files.reserve);
}

bool node_space_has_margin(const struct node *n)
{
	return reserve_has_margin(&n->files.reserve);
}

int node_read(struct node *n, raft_index index, struct entry **entry)
{
	return log_read(n->log, index, entry);
}

raft_term node_term(const struct node *n, raft_index index)
{
	return log_term(n->log, index);
}

/* The log of a restored state is new and has no term yet. */
static int raise_term(struct node *n, raft_term term)
{
	struct log_state state;
	struct log_record record;

	log_state(n->log, &state);
	if (state.hard.term >= term) {
		return 0;
	}
	record = (struct log_record){
		.hard = {.term = term},
		.commit = state.commit,
		.keep = state.last,
	};
	return log_save(n->log, &record);
}

int node_reset(struct node *n, struct raft_pos pos, struct buffer *problem)
{
	int rc = raise_term(n, pos.term);

	if (rc == 0) {
		rc = log_reset(n->log, pos);
	}
	if (rc != 0) {
		buffer_printf(problem, "cannot reset the log: %s",
			      log_problem(n->log));
		return rc == STATUS_INVALID ? STATUS_CORRUPT : rc;
	}
	return log_configurations_open(
		n, problem); /* the old configurations are gone */
}

/* --- The loop ------------------------------------------------------------- */

/* The commit index is normally saved with the next entries, but there will be
 * none. Without it the next start would know less than this node has shown. */
static void save_commit(struct node *n)
{
	struct log_state state;
	struct log_record record;
	int rc = 0;

	log_state(n->log, &state);
	record = (struct log_record){
		.hard = state.hard,
		.commit = n->raft.commit < state.last ? n->raft.commit
						      : state.last,
		.keep = state.last,
	};
	if (record.commit > state.commit) {
		rc = log_save(n->log, &record);
	}
	if (rc == STATUS_NO_SPACE) { /* the file `committed` has it as well */
		log_warn("the commit index is not saved: %s",
			 log_problem(n->log));
	} else if (rc != 0) {
		log_fatal("cannot write the log: %s", log_problem(n->log));
	}
}

static void stop(struct node *n)
{
	n->ending.stopped = true;
	member_request_stop(n);
	if (n->saver != nullptr) {
		saver_stop_waiting(n->saver);
	}
	snap_stop(n);
	peers_stop(n);
	inbound_stop(n);
	uv_close((uv_handle_t *)&n->loop.sweep, nullptr);
}

/* Begin to hand over if this node leads. False: there is no need to wait. */
static bool leave(struct node *n)
{
	struct raft_event ev = {.kind = RAFT_EV_TRANSFER};

	if (n->core == nullptr || n->raft.role != RAFT_LEADER ||
	    n->ending.failed || driver_step(n, &ev) != 0) {
		return false;
	}
	log_info("handing over to %s",
		 peers_name_of(n, n->raft.transfer_target));
	election_events_on_transfer(n, "its daemon is stopping");
	n->ending.hand_over_until =
		clock_ms() + n->options.core.lease_ms + HAND_OVER_MS;
	return true;
}

/* A follower that left with a read lease would stop all writes until the lease
 * ends. So it stays for that time. */
static bool is_stop_due(const struct node *n)
{
	return atomic_load(&n->inbox.stop) && n->ending.hand_over_until == 0 &&
	       (node_leads(n) || n->ending.failed || !read_lease_binds(n));
}

void node_look_at_inbox(struct node *n)
{
	if (n->ending.stopped || !atomic_exchange(&n->inbox.poked, false)) {
		return;
	}
	if (is_stop_due(n) && !leave(n)) {
		stop(n);
		return;
	}
	inbox_process(n);
}

/* The node that takes over may need this node's vote. So this one stays until
 * the other one leads. */
void node_stop_if_due(struct node *n)
{
	if (is_stop_due(n)) {
		inbox_poke(n);
	}
	if (n->ending.hand_over_until == 0 || n->ending.stopped) {
		return;
	}
	if ((n->raft.leader != 0 && n->raft.role != RAFT_LEADER) ||
	    (n->raft.role == RAFT_LEADER && n->raft.transfer_target == 0) ||
	    clock_ms() >= n->ending.hand_over_until) {
		stop(n);
	}
}

static void on_sweep(uv_timer_t *sweep)
{
	struct node *n = sweep->data;

	n->loop.dirty = true;
	peers_sweep(n);
	peers_ping(n);
	level_raise_sweep(n);
	listener_sweep(n);
	inbound_sweep(n);
	snap_sweep(n);
}

static void start_sweeping(struct node *n)
{
	CHECK(uv_timer_init(&n->loop.uv, &n->loop.sweep) == 0);
	n->loop.sweep.data = n;
	CHECK(uv_timer_start(&n->loop.sweep, on_sweep, SWEEP_MS, SWEEP_MS) ==
	      0);
}

int node_start(struct node *n, const struct node_state *state)
{
	raft_index applied = state->applied;
	CLEANUP(buffer_deinit) struct buffer problem = {};
	struct log_state log;
	int rc;

	log_state(n->log, &log);
	if (applied < log.base.index || applied > log.last) {
		return STATUS_CORRUPT; /* they do not belong together */
	}
	rc = log_configurations_start(n, state);
	if (rc == 0) {
		rc = listener_bind_known(n, &problem);
	}
	if (problem.size > 0) {
		log_error("%s", buffer_text(&problem));
	}
	if (rc != 0) {
		return rc;
	}
	n->start_applied = applied;
	atomic_store(&n->inbox.applied, applied);
	event_loop_open(n);
	start_sweeping(n);
	inbound_init(n);
	peers_init(n);
	if (n->identity.founded) {
		start_core(n);
	}
	event_loop_start(n);
	return 0;
}

void node_stop(struct node *n)
{
	atomic_store(&n->inbox.stop, true);
	inbox_poke(n);
	event_loop_join(n);
	if (n->saver != nullptr) {
		saver_stop(n->saver);
		n->saver = nullptr;
		save_commit(n);
	}
	propose_deinit(n);
	snap_deinit(n);
	if (n->core != nullptr) {
		driver_deinit(n);
	}
}
