/* SPDX-License-Identifier: Apache-2.0 */
/* snap.c - what sending and receiving have in common: start and stop, the copy
 * that is sent, and loading. */
#include "raft/node/transfer/snap.h"

#include <inttypes.h>
#include <string.h>

#include "base/directory.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/metrics/recent_events.h"

static const char COPY_PREFIX[] = "snapshot-";
static const char INCOMING[] = "incoming";

/* --- Files of an earlier run ---------------------------------------------- */

static int remove_left(void *context, const char *name)
{
	char *path;
	int rc;

	if (strncmp(name, COPY_PREFIX, sizeof COPY_PREFIX - 1) != 0) {
		return 0;
	}
	path = mem_printf("%s/%s", (const char *)context, name);
	rc = directory_remove(path);
	mem_free(path);
	return rc;
}

/* At the start, remove only the copies. What was received is used by the next
 * transfer. */
static void run_clean(struct snap_job *job)
{
	struct snap *snap = CONTAINER_OF(job, struct snap, clean);
	int rc = snap->clean_all
			 ? directory_list(snap->node->files.path, remove_left,
					  snap->node->files.path)
			 : directory_remove(snap->incoming);

	if (rc != 0) {
		log_warn("cannot remove an old snapshot: %s",
			 disk_status_text(rc));
	}
}

static void clean_done(struct snap_job *job, bool)
{
	struct snap *snap = CONTAINER_OF(job, struct snap, clean);

	snap->cleaning = false;
	snap->clean_all = false;
}

static void clean(struct snap *snap, bool all)
{
	if (snap->cleaning) {
		return;
	}
	snap->cleaning = true;
	snap->clean_all = all;
	snap->clean = (struct snap_job){.run = run_clean, .done = clean_done};
	snap_work_add(snap->work, &snap->clean);
}

void snap_clean(struct snap *snap)
{
	clean(snap, false);
}

/* --- Start and stop ------------------------------------------------------- */

static void ready(void *context)
{
	inbox_poke(context);
}

void snap_begin(struct node *n)
{
	struct snap *snap = mem_zalloc(sizeof *snap);

	snap->node = n;
	LIST_INIT(&snap->sends);
	LIST_INIT(&snap->receives);
	snap->pace.rate = n->options.snapshot_rate;
	atomic_init(&snap->stall_ms, SNAP_STALL_MS);
	snap->incoming = mem_printf("%s/%s", n->files.path, INCOMING);
	snap->staging_used = n->now;
	CHECK(uv_timer_init(&n->loop.uv, &snap->pacer) == 0);
	snap->pacer.data = snap;
	snap->work = snap_work_start(ready, n);
	n->snap = snap;
	clean(snap, true);
}

void snap_stop(struct node *n)
{
	struct snap *snap = n->snap;

	if (snap == nullptr) {
		return;
	}
	snap_send_stop(snap);
	snap_receive_stop(snap);
	uv_close((uv_handle_t *)&snap->pacer, nullptr);
	snap_work_stop(snap->work);
	snap->work = nullptr;
}

void snap_deinit(struct node *n)
{
	struct snap *snap = n->snap;

	if (snap == nullptr) {
		return;
	}
	snap_send_deinit(snap);
	snap_receive_deinit(snap);
	CHECK(snap->copy_users == 0);
	snap_copy_free(snap->copy);
	snap_copy_free(snap->made);
	snap_copy_free(snap->dropped);
	mem_free(snap->make_path);
	buffer_deinit(&snap->staged.members);
	mem_free(snap->incoming);
	mem_free(snap);
	n->snap = nullptr;
}

/* --- The copy that is sent ------------------------------------------------ */

static void run_make(struct snap_job *job)
{
	struct snap *snap = CONTAINER_OF(job, struct snap, make);
	struct node *n = snap->node;

	snap_copy_free(snap->dropped);
	snap->dropped = nullptr;
	if (snap->make_path != nullptr) {
		snap->make_rc = snap_copy_make(n->client->snapshot, n->context,
					       snap->make_path, &snap->made);
	}
}

static void make_done(struct snap_job *job, bool ran)
{
	struct snap *snap = CONTAINER_OF(job, struct snap, make);

	snap->making = false;
	if (!ran || snap->made == nullptr) {
		return;
	}
	snap->copy = snap->made;
	snap->made = nullptr;
	snap->copy_used = snap->node->now;
	snap->counts.made++;
}

/* Remove the present copy, and make another one if path is not nullptr. path is
 * given. */
static void make(struct snap *snap, char *path)
{
	CHECK(!snap->making && snap->copy_users == 0);
	snap->making = true;
	snap->dropped = snap->copy;
	snap->copy = nullptr;
	snap->is_copy_damaged = false;
	mem_free(snap->make_path);
	snap->make_path = path;
	snap->make = (struct snap_job){.run = run_make, .done = make_done};
	snap_work_add(snap->work, &snap->make);
}

struct snap_copy *snap_copy_get(struct snap *snap, raft_index withheld, int *rc)
{
	struct node *n = snap->node;
	struct snap_copy *copy = snap->copy;
	raft_index erased = 0;

	*rc = 0;
	if (n->client->is_suspect != nullptr &&
	    n->client->is_suspect(n->context)) {
		*rc = STATUS_CORRUPT;
		return nullptr;
	}
	if (copy != nullptr && !snap->is_copy_damaged &&
	    copy->info.pos.index >= n->base &&
	    snap->copy_withheld >= withheld) {
		snap->copy_users++;
		return copy;
	}
	if (snap->making || snap->copy_users > 0) {
		return nullptr; /* the old copy is still being sent */
	}
	if (snap->make_rc != 0) {
		*rc = snap->make_rc;
		snap->make_rc = 0;
		return nullptr;
	}
	if (withheld > 0 &&
	    !n->client->may_snapshot(n->context, withheld, &erased)) {
		return nullptr;
	}
	snap->copy_withheld = withheld;
	snap->copy_erased = erased;
	make(snap, mem_printf("%s/%s%" PRIu64, n->files.path, COPY_PREFIX,
			      n->delivery.applied));
	return nullptr;
}

void snap_hang_up(struct conn **conn)
{
	struct conn *c = *conn;

	*conn = nullptr;
	if (c != nullptr) {
		c->peer = nullptr;
		conn_close(c, STATUS_ENDED, "the transfer is over");
	}
}

void snap_copy_put(struct snap *snap)
{
	CHECK(snap->copy_users > 0);
	snap->copy_users--;
	snap->copy_used = snap->node->now;
}

static void drop_copy(struct snap *snap)
{
	if (snap->copy != nullptr && snap->copy_users == 0 && !snap->making) {
		make(snap, nullptr);
	}
}

static void drop_incoming(struct snap *snap)
{
	if (snap->staging_used != 0 && LIST_EMPTY(&snap->receives) &&
	    snap->staged.from == 0 && !snap->cleaning) {
		snap->staging_used = 0;
		snap_clean(snap);
	}
}

/* Remove unused snapshots. Their files are hard links, which keep the space of
 * tables that the state no longer has. */
static void let_go(struct snap *snap)
{
	raft_ms now = snap->node->now;

	if (now - snap->copy_used >= SNAP_KEEP_MS) {
		drop_copy(snap);
	}
	if (now - snap->staging_used >= SNAP_STAGING_KEEP_MS) {
		drop_incoming(snap);
	}
}

bool snap_erase(struct node *n, raft_index index)
{
	struct snap *snap = n->snap;
	bool is_copy_old = snap->copy != nullptr && snap->copy_erased < index;

	if (is_copy_old) {
		drop_copy(snap);
	}
	drop_incoming(snap);
	return !is_copy_old && !snap->making && snap->staging_used == 0 &&
	       !snap->cleaning;
}

/* --- Loading -------------------------------------------------------------- */

bool snap_is_loading(const struct node *n)
{
	return n->snap != nullptr && n->snap->loading;
}

static void run_load(struct snap_job *job)
{
	struct snap *snap = CONTAINER_OF(job, struct snap, load);
	struct node *n = snap->node;

	snap->load_rc =
		n->client->load(n->context, snap->incoming, snap->staged.pos);
	/* Otherwise the next attempt would find the same files and fail
	 * again. */
	if (snap->load_rc == STATUS_CORRUPT) {
		(void)directory_remove(snap->incoming);
	}
}

/* Called by the saver. */
static void on_reset(void *context, struct raft_pos base)
{
	struct node *n = context;

	atomic_store(&n->snap->reset, base.index);
	inbox_poke(n);
}

static void load_done(struct snap_job *job, bool ran)
{
	struct snap *snap = CONTAINER_OF(job, struct snap, load);
	struct node *n = snap->node;

	/* The node was stopped in between. The next start continues from here
	 * (S4). */
	if (!ran || n->ending.stopped || snap->load_rc == STATUS_ENDED) {
		return;
	}
	if (snap->load_rc != 0) {
		log_fatal("cannot load the snapshot of %s that ends at "
			  "index=%" PRIu64 ": %s",
			  peers_name_of(n, snap->staged.from),
			  snap->staged.pos.index, status_text(snap->load_rc));
	}
	saver_reset(n->saver, snap->staged.pos, on_reset);
}

/* The client never gets entries and a snapshot at the same time (node.h). */
static void begin_load(struct snap *snap)
{
	if (snap->load_waits && !snap->node->loop.is_delivering) {
		snap->load_waits = false;
		snap->load =
			(struct snap_job){.run = run_load, .done = load_done};
		snap_work_add(snap->work, &snap->load);
	}
}

void snap_load(struct node *n, struct raft_pos pos)
{
	struct snap *snap = n->snap;

	CHECK(snap->staged.from != 0 && !snap->loading &&
	      snap->staged.pos.index == pos.index &&
	      snap->staged.pos.term == pos.term);
	snap->loading = true;
	snap->load_waits = true;
	begin_load(snap);
}

/* State and log are now those of the snapshot. */
static void loaded(struct snap *snap)
{
	struct node *n = snap->node;
	struct raft_pos pos = snap->staged.pos;
	struct raft_event ev = {
		.kind = RAFT_EV_SNAP_LOADED,
		.snap_loaded.pos = pos,
	};

	tail_deinit(&n->tail);
	tail_init(&n->tail, pos.index, TAIL_BYTES, TAIL_ENTRIES);
	deliver_init(&n->delivery, pos.index);
	atomic_store(&n->inbox.applied, pos.index);
	committed_file_set(&n->files.committed_file, pos.index);
	propose_delivered(n, UINT64_MAX);
	n->base = pos.index;
	log_configurations_loaded(n, snap->staged.change.index,
				  buffer_bytes(&snap->staged.members));
	snap->loading = false;
	snap->staging_used = 0;
	snap->counts.installed++;
	recent_did(RECENT_CATCH_UP, n->identity.self - pos.index,
		   "%s installed a snapshot from %s, up to log index %" PRIu64,
		   n->identity.name, peers_name_of(n, snap->staged.from),
		   pos.index);
	log_info("loaded the snapshot of %s index=%" PRIu64 " term=%" PRIu64,
		 peers_name_of(n, snap->staged.from), pos.index, pos.term);
	(void)driver_step(n, &ev);
	snap->staged.from = 0;
	snap_receive_loaded(snap);
}

/* --- Loop iterations ------------------------------------------------------ */

void snap_collect(struct node *n)
{
	struct snap *snap = n->snap;

	if (snap == nullptr || n->ending.stopped) {
		return;
	}
	snap_work_collect(snap->work);
	if (snap->loading &&
	    atomic_load(&snap->reset) == snap->staged.pos.index) {
		loaded(snap);
	}
}

void snap_iterate(struct node *n)
{
	if (n->snap == nullptr) {
		return;
	}
	begin_load(n->snap);
	snap_send_iterate(n->snap);
	snap_receive_iterate(n->snap);
	let_go(n->snap);
}

void snap_sweep(struct node *n)
{
	if (n->snap != nullptr) {
		snap_send_sweep(n->snap);
		snap_receive_sweep(n->snap);
	}
}

void snap_status(const struct node *n, struct node_snapshots *out)
{
	*out = (struct node_snapshots){};
	if (n->snap != nullptr) {
		*out = n->snap->counts;
	}
}
