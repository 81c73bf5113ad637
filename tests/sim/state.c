/* SPDX-License-Identifier: Apache-2.0 */
/* state.c - the store below a node's kv.
 *
 * It wraps an in-memory store or RocksDB, and forwards every call as the world.
 * So a node can die between any two calls, and the inner store survives that.
 * After a crash, an in-memory store keeps what was flushed and a drawn prefix
 * of the later commits. RocksDB keeps what it has on disk. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "kv/apply/record.h"
#include "tests/sim/reference_replica.h"
#include "tests/sim/state.h"
#include "tests/sim/state_faults.h"

/* The disk space that an in-memory database pretends to need. */
enum { NEED_BYTES = 32 << 10, FLUSH_BYTES = 4 << 10 };

struct front_view {
	struct kv_view view;
	struct kv_view *inner;
	struct front *front;
	LIST_ENTRY(front_view) link;
};

struct front_batch {
	struct kv_batch batch;
	struct kv_batch *inner;
	struct front *front;
};

struct front {
	struct store store;
	struct store *inner;
	int node;
	struct state_disk *disk; /* nullptr: this is a snapshot */
	const struct rot *rot;
	bool is_wrong;
	struct front_batch *batch; /* open; nullptr: none */
	LIST_HEAD(, front_view) views;
	LIST_ENTRY(front) link;
};

static struct front *front_of(struct store *s)
{
	return CONTAINER_OF(s, struct front, store);
}

/* --- State faults --------------------------------------------------------- */

static struct state *state_of(int node)
{
	return sim.hosts[node].store;
}

/* A node without an open database stays as it was. */
static void sum_up_faults(int node)
{
	struct host *h = &sim.hosts[node];
	bool is_open = false, is_wrong = false, is_rotten = false;
	struct front *f;

	LIST_FOREACH (f, &state_of(node)->fronts, link) {
		if (f->disk != nullptr) {
			is_open = true;
			is_wrong = is_wrong || f->is_wrong;
			is_rotten = is_rotten || f->rot->is_present;
		}
	}
	if (is_open) {
		h->wrong_until = h->is_wrong ? sim.now : h->wrong_until;
		h->is_wrong = is_wrong;
		h->is_rotten = is_rotten;
	}
}

static void compare_with_reference(struct front *f)
{
	if (sim_has_feature(FEATURE_STATE_FAULTS)) {
		f->is_wrong = !reference_agrees(&f->inner->reader);
		sum_up_faults(f->node);
	}
}

/* Commit, perhaps with a silent change. Nothing else may make a state wrong. */
static int commit_inner(struct front *f, struct kv_batch *b)
{
	bool may_be_wrong = state_faults_strike(f->node, b) || f->is_wrong;
	int rc = f->inner->ops->commit(f->inner, b);

	compare_with_reference(f);
	state_of(f->node)->committed = f->disk;
	state_of(f->node)->is_committed_wrong = f->is_wrong;
	if (f->is_wrong && !may_be_wrong) {
		sim_fail("A1 %s gets a wrong state without a fault",
			 sim_name(f->node));
	}
	return rc;
}

/* The world reads past the rot. */
static bool is_rotten(const struct front *f, struct bytes key)
{
	return f->rot->key.size > 0 && sim_who() >= 0 &&
	       bytes_equal(key, f->rot->key);
}

struct kv_reader *state_newest(int node)
{
	struct front *f;

	LIST_FOREACH (f, &state_of(node)->fronts, link) {
		if (f->disk != nullptr) {
			return &f->inner->reader;
		}
	}
	CHECK(false);
}

void state_rot(int node, struct bytes key)
{
	state_of(node)->opened->rot = (struct rot){true, key};
	sum_up_faults(node);
}

bool state_has_rotten_copy(int node)
{
	return state_of(node)->copy_rot.is_present;
}

bool sim_is_wrong(int node)
{
	return sim.hosts[node].is_wrong;
}

bool sim_has_rot(int node)
{
	return sim.hosts[node].is_rotten;
}

bool sim_is_faulty(int node)
{
	return sim_is_wrong(node) || sim_has_rot(node);
}

bool sim_was_wrong(int node, uint64_t since_ns)
{
	uint64_t until_ns = sim.hosts[node].wrong_until;

	return sim_is_wrong(node) || (until_ns != 0 && until_ns >= since_ns);
}

const void *sim_database(int node)
{
	return state_of(node)->opened;
}

void state_round_begins(int node)
{
	struct state *state = state_of(node);

	state->scanned = state->committed;
	state->was_scanned_wrong = state->is_committed_wrong;
}

const void *sim_scanned_database(int node)
{
	return state_of(node)->scanned;
}

bool sim_scanned_wrong(int node)
{
	return state_of(node)->was_scanned_wrong;
}

/* --- Reading -------------------------------------------------------------- */

static int get(const struct front *f, struct kv_reader *inner, struct bytes key,
	       struct buffer *value)
{
	int was, rc;

	if (is_rotten(f, key)) {
		return STATUS_CORRUPT;
	}
	was = sim_enter(SIM_DEVICE);
	rc = inner->ops->get(inner, key, value);
	sim_leave(was);
	return rc;
}

/* A visitor runs as the node, so it may lock, wait or die. An in-memory scan
 * tolerates that. A scan of RocksDB is completed before the first visit. */
struct scanning {
	const struct front *front;
	bool met_rot;
	kv_visit visit;
	void *context;
	int was;
	struct buffer items; /* sizes of key and value, key, value */
};

static bool visit_now(void *context, struct bytes key, struct bytes value)
{
	struct scanning *s = context;
	bool goes_on;

	sim_leave(s->was);
	s->met_rot = is_rotten(s->front, key);
	goes_on = !s->met_rot && s->visit(s->context, key, value);
	s->was = sim_enter(SIM_DEVICE);
	return goes_on;
}

static bool keep(void *context, struct bytes key, struct bytes value)
{
	struct scanning *s = context;
	size_t sizes[2] = {key.size, value.size};

	buffer_append(&s->items, sizes, sizeof sizes);
	buffer_append_bytes(&s->items, key);
	buffer_append_bytes(&s->items, value);
	return true;
}

static void visit_kept(struct scanning *s)
{
	const uint8_t *at = s->items.data;
	const uint8_t *end = at + s->items.size;
	bool goes_on = true;
	size_t sizes[2];

	while (goes_on && at < end) {
		memcpy(sizes, at, sizeof sizes);
		at += sizeof sizes;
		goes_on = visit_now(s, bytes_of(at, sizes[0]),
				    bytes_of(at + sizes[0], sizes[1]));
		at += sizes[0] + sizes[1];
	}
	buffer_deinit(&s->items);
}

static int scan(const struct front *f, struct kv_reader *inner,
		struct bytes from, struct bytes prefix, kv_visit visit,
		void *context)
{
	struct scanning s = {.front = f, .visit = visit, .context = context};
	int rc;

	s.was = sim_enter(SIM_DEVICE);
	if (sim_has_feature(FEATURE_ROCKSDB)) {
		rc = inner->ops->scan(inner, from, prefix, keep, &s);
		visit_kept(&s);
	} else {
		rc = inner->ops->scan(inner, from, prefix, visit_now, &s);
	}
	sim_leave(s.was);
	return s.met_rot ? STATUS_CORRUPT : rc;
}

static int newest_get(struct kv_reader *r, struct bytes key,
		      struct buffer *value)
{
	struct front *f = CONTAINER_OF(r, struct front, store.reader);

	return get(f, &f->inner->reader, key, value);
}

static int newest_scan(struct kv_reader *r, struct bytes from,
		       struct bytes prefix, kv_visit visit, void *context)
{
	struct front *f = CONTAINER_OF(r, struct front, store.reader);

	return scan(f, &f->inner->reader, from, prefix, visit, context);
}

static int view_get(struct kv_reader *r, struct bytes key, struct buffer *value)
{
	struct front_view *v = CONTAINER_OF(r, struct front_view, view.reader);

	return get(v->front, &v->inner->reader, key, value);
}

static int view_scan(struct kv_reader *r, struct bytes from,
		     struct bytes prefix, kv_visit visit, void *context)
{
	struct front_view *v = CONTAINER_OF(r, struct front_view, view.reader);

	return scan(v->front, &v->inner->reader, from, prefix, visit, context);
}

static struct kv_batch *batched(struct kv_batch *b)
{
	return CONTAINER_OF(b, struct front_batch, batch)->inner;
}

static int batch_get(struct kv_reader *r, struct bytes key,
		     struct buffer *value)
{
	struct front_batch *b =
		CONTAINER_OF(r, struct front_batch, batch.reader);

	return get(b->front, &b->inner->reader, key, value);
}

static int batch_scan(struct kv_reader *r, struct bytes from,
		      struct bytes prefix, kv_visit visit, void *context)
{
	struct front_batch *b =
		CONTAINER_OF(r, struct front_batch, batch.reader);

	return scan(b->front, &b->inner->reader, from, prefix, visit, context);
}

static const struct kv_reader_ops newest_ops = {newest_get, newest_scan};
static const struct kv_reader_ops view_ops = {view_get, view_scan};
static const struct kv_reader_ops batch_reader_ops = {batch_get, batch_scan};

/* --- Batches -------------------------------------------------------------- */

static void batch_put(struct kv_batch *b, struct bytes key, struct bytes value)
{
	int was = sim_enter(SIM_DEVICE);

	batched(b)->ops->put(batched(b), key, value);
	sim_leave(was);
}

static void batch_remove(struct kv_batch *b, struct bytes key)
{
	int was = sim_enter(SIM_DEVICE);

	batched(b)->ops->remove(batched(b), key);
	sim_leave(was);
}

/* Notes belong to the node, so their callback does not run as the world. */
static void batch_notify(struct kv_batch *b, struct bytes note)
{
	batched(b)->ops->notify(batched(b), note);
}

static const struct kv_batch_ops batch_ops = {batch_put, batch_remove,
					      batch_notify};

static struct kv_batch *
front_begin(struct store *s, void (*note)(void *context, struct bytes note),
	    void *context)
{
	struct front *f = front_of(s);
	struct front_batch *b;
	int was;

	task_point();
	was = sim_enter(SIM_DEVICE);
	b = mem_zalloc(sizeof *b);
	b->batch.ops = &batch_ops;
	b->batch.reader.ops = &batch_reader_ops;
	b->inner = f->inner->ops->begin(f->inner, note, context);
	b->front = f;
	f->batch = b;
	sim_leave(was);
	return &b->batch;
}

static int front_end(struct store *s, struct kv_batch *batch,
		     int (*end)(struct front *f, struct kv_batch *b))
{
	struct front *f = front_of(s);
	int was, rc;

	task_point();
	was = sim_enter(SIM_DEVICE);
	rc = end(f, batched(batch));
	mem_free(f->batch);
	f->batch = nullptr;
	sim_leave(was);
	task_point();
	return rc;
}

static int abort_inner(struct front *f, struct kv_batch *batch)
{
	f->inner->ops->abort(f->inner, batch);
	return 0;
}

/* An in-memory store behaves as if it were on the simulated disk. */
static bool is_full(const struct front *f)
{
	return !sim_has_feature(FEATURE_ROCKSDB) &&
	       disk_free(f->node) < FLUSH_BYTES;
}

static int drop(struct front *f, struct kv_batch *batch)
{
	const struct sim_oracle *oracle = sim.oracle;
	struct applied applied = {};
	int was;

	(void)front_end(&f->store, batch, abort_inner);
	was = sim_enter(SIM_DEVICE);
	CHECK(applied_load(&f->inner->reader, &applied) == 0);
	if (oracle->dropped != nullptr) {
		oracle->dropped(f->node, applied.index);
	}
	sim_leave(was);
	return STATUS_NO_SPACE;
}

/* On a full disk some commits fail, as they would after a failed flush. */
static int front_commit(struct store *s, struct kv_batch *batch)
{
	struct front *f = front_of(s);

	return is_full(f) && sim_below(&sim.stores, 4) == 0
		       ? drop(f, batch)
		       : front_end(s, batch, commit_inner);
}

static void front_abort(struct store *s, struct kv_batch *batch)
{
	(void)front_end(s, batch, abort_inner);
}

struct kv_reader *sim_batch(int node)
{
	struct front *f;

	if (node == SIM_WORLD) {
		return reference_batch();
	}
	LIST_FOREACH (f, &state_of(node)->fronts, link) {
		if (f->batch != nullptr && !sim_has_feature(FEATURE_ROCKSDB)) {
			return &f->batch->inner->reader;
		}
	}
	return nullptr;
}

/* --- Other operations ----------------------------------------------------- */

static struct kv_view *front_view(struct store *s)
{
	struct front *f = front_of(s);
	int was = sim_enter(SIM_DEVICE);
	struct front_view *v = mem_zalloc(sizeof *v);

	v->view.reader.ops = &view_ops;
	v->inner = f->inner->ops->view(f->inner);
	v->front = f;
	LIST_INSERT_HEAD(&f->views, v, link);
	sim_leave(was);
	return &v->view;
}

static void close_view(struct front *f, struct front_view *v)
{
	f->inner->ops->view_close(f->inner, v->inner);
	LIST_REMOVE(v, link);
	mem_free(v);
}

static void front_view_close(struct store *s, struct kv_view *view)
{
	int was = sim_enter(SIM_DEVICE);

	close_view(front_of(s), CONTAINER_OF(view, struct front_view, view));
	sim_leave(was);
}

/* A flush takes time, and may include commits that happen meanwhile. */
static int front_flush(struct store *s)
{
	struct front *f = front_of(s);
	int was, rc;

	disk_queue(f->node, sim.hosts[f->node].unflushed_bytes);
	sim.hosts[f->node].unflushed_bytes = 0;
	disk_drain(f->node);
	sim_sleep(sim_below(&sim.stores, 4 * sim.rates.sync_ns + 1));
	task_point();
	was = sim_enter(SIM_DEVICE);
	rc = is_full(f) ? STATUS_NO_SPACE : f->inner->ops->flush(f->inner);
	sim_leave(was);
	sim_sleep(sim_below(&sim.stores, sim.rates.sync_ns + 1));
	task_point();
	return rc;
}

/* If the node dies, a partial checkpoint may remain, as in a real process. */
static int front_checkpoint(struct store *s, const char *directory)
{
	struct front *f = front_of(s);
	struct state *state = state_of(f->node);
	struct rot rot = *f->rot;
	int was = sim_enter(SIM_DEVICE);
	int rc = state_disk_copy(f->inner, directory);

	if (rc == 0) {
		mark_hit(MARK_SNAPSHOTS);
		(void)snprintf(state->copy_path, sizeof state->copy_path, "%s",
			       directory);
		state->copy_rot = rot;
	}
	sim_leave(was);
	return rc;
}

/* Blocks for as long as the disk takes. */
static void front_shrink(struct store *s)
{
	struct front *f = front_of(s);
	int was;

	sim_sleep(sim_below(&sim.stores, 4 * sim.rates.sync_ns + 1));
	task_point();
	was = sim_enter(SIM_DEVICE);
	f->inner->ops->shrink(f->inner);
	sim_leave(was);
}

/* The files of RocksDB are not deterministic, so they do not set the pace. */
static int front_erase(struct store *s, store_erase_pace pace, void *context)
{
	const struct store_erasure step = {.phase = STORE_ERASE_TABLES};

	front_shrink(s);
	return pace(context, &step) ? s->ops->flush(s) : STATUS_ENDED;
}

static int front_scrub(struct store *s, store_pace pace, void *context)
{
	struct front *f = front_of(s);
	int was, rc;

	task_point();
	if (pace != nullptr && !pace(context, s->ops->bytes(s))) {
		return STATUS_ENDED;
	}
	was = sim_enter(SIM_DEVICE);
	rc = f->rot->is_present
		     ? STATUS_CORRUPT
		     : f->inner->ops->scrub(f->inner, nullptr, nullptr);
	sim_leave(was);
	return rc;
}

/* These failures come from RocksDB's own threads and are not simulated. */
static uint64_t front_failures(struct store *)
{
	return 0;
}

static uint64_t front_need(struct store *s)
{
	struct store *inner = front_of(s)->inner;
	int was = sim_enter(SIM_DEVICE);
	uint64_t need = sim_has_feature(FEATURE_ROCKSDB)
				? inner->ops->need(inner)
				: NEED_BYTES;

	sim_leave(was);
	return need;
}

static bool front_fits(struct store *s, uint64_t bytes)
{
	struct store *inner = front_of(s)->inner;
	int was = sim_enter(SIM_DEVICE);
	bool fits = sim_has_feature(FEATURE_ROCKSDB) &&
		    inner->ops->fits(inner, bytes);

	sim_leave(was);
	return fits;
}

static uint64_t front_bytes(struct store *s)
{
	/* RocksDB's size depends on its own threads, so it is not
	 * deterministic. */
	return sim_has_feature(FEATURE_ROCKSDB)
		       ? 0
		       : front_of(s)->inner->ops->bytes(front_of(s)->inner);
}

static void front_close(struct store *s)
{
	struct front *f = front_of(s);
	int was = sim_enter(SIM_DEVICE);

	CHECK(f->batch == nullptr && LIST_EMPTY(&f->views));
	f->inner->ops->close(f->inner);
	LIST_REMOVE(f, link);
	sum_up_faults(f->node);
	mem_free(f);
	sim_leave(was);
}

static const struct store_ops front_ops = {
	.view = front_view,
	.view_for_scan = front_view,
	.view_close = front_view_close,
	.begin = front_begin,
	.commit = front_commit,
	.abort = front_abort,
	.flush = front_flush,
	.checkpoint = front_checkpoint,
	.shrink = front_shrink,
	.erase = front_erase,
	.scrub = front_scrub,
	.failures = front_failures,
	.reopen = front_flush,
	.bytes = front_bytes,
	.need = front_need,
	.fits = front_fits,
	.close = front_close,
};

/* --- Lifecycle ------------------------------------------------------------ */

static struct front *front_new(int node, struct store *inner,
			       const struct rot *rot)
{
	struct front *f = mem_zalloc(sizeof *f);

	f->store.reader.ops = &newest_ops;
	f->store.ops = &front_ops;
	f->node = node;
	f->inner = inner;
	f->rot = rot;
	LIST_INSERT_HEAD(&state_of(node)->fronts, f, link);
	return f;
}

static struct store *front_open(int node, struct store *inner)
{
	struct state_disk *d = state_of(node)->opened;
	struct front *f = front_new(node, inner, &d->rot);

	f->disk = d;
	compare_with_reference(f);
	if (f->is_wrong && sim.hosts[node].kv != nullptr) {
		mark_hit(MARK_WRONG_SNAPSHOTS);
	}
	return &f->store;
}

static struct store *front_peek(int node, struct store *inner, const char *path)
{
	static const struct rot none;
	const struct state *state = state_of(node);
	bool is_own = strcmp(path, state->copy_path) == 0;

	return &front_new(node, inner, is_own ? &state->copy_rot : &none)
			->store;
}

int state_open(void *context, const char *path, struct store **store,
	       struct buffer *problem)
{
	struct host *h = context;
	struct store *inner;
	int was, rc;

	task_point();
	was = sim_enter(SIM_DEVICE);
	rc = state_disk_open(h->store, path, &inner, problem);
	if (rc == 0) {
		*store = front_open((int)(h - sim.hosts), inner);
	}
	sim_leave(was);
	task_point();
	return rc;
}

int state_peek(void *context, const char *path, struct store **store,
	       struct buffer *)
{
	struct host *h = context;
	struct store *inner;
	int was, rc;

	task_point();
	was = sim_enter(SIM_DEVICE);
	rc = state_disk_peek(path, &inner);
	if (rc == 0) {
		*store = front_peek((int)(h - sim.hosts), inner, path);
	}
	sim_leave(was);
	task_point();
	return rc;
}

/* The node has died. Drop its open batches, views and stores. */
void state_life_over(int node)
{
	struct state *state = sim.hosts[node].store;
	struct state_disk *d;
	struct front *f, *next;

	for (f = LIST_FIRST(&state_of(node)->fronts); f != nullptr; f = next) {
		next = LIST_NEXT(f, link);
		if (f->batch != nullptr) {
			f->inner->ops->abort(f->inner, f->batch->inner);
			f->batch = nullptr;
		}
		while (!LIST_EMPTY(&f->views)) {
			close_view(f, LIST_FIRST(&f->views));
		}
		f->inner->ops->close(f->inner);
		LIST_REMOVE(f, link);
	}
	LIST_FOREACH (d, &state->disks, link) {
		size_t most =
			d->memory != nullptr ? memdisk_unflushed(d->memory) : 0;

		if (most == 0) {
			continue;
		}

		/* Keep none, all or some of the unflushed commits. */
		switch (sim_below(&sim.stores, 3)) {
		case 0:
			memdisk_crash(d->memory, 0);
			break;
		case 1:
			memdisk_crash(d->memory, most);
			break;
		default:
			memdisk_crash(d->memory,
				      (size_t)sim_below(&sim.stores, most + 1));
			break;
		}
	}
}

void state_begin(int node)
{
	struct state *state = mem_zalloc(sizeof *state);

	LIST_INIT(&state->disks);
	if (sim_has_feature(FEATURE_ROCKSDB)) {
		(void)snprintf(state->directory, sizeof state->directory,
			       "%s/raftfs-sim.XXXXXX",
			       access("/dev/shm", W_OK) == 0 ? "/dev/shm"
							     : "/tmp");
		CHECK(mkdtemp(state->directory) != nullptr);
	}
	sim.hosts[node].store = state;
}

void state_end(int node)
{
	struct state *state = sim.hosts[node].store;

	state_life_over(node);
	if (state->directory[0] != 0) {
		state_remove_real(state->directory);
	}
}

void state_wipe(int node)
{
	state_end(node);
	state_begin(node);
	sim.hosts[node].is_wrong = sim.hosts[node].is_rotten = false;
}
