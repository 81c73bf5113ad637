/* SPDX-License-Identifier: Apache-2.0 */
/* registrar.c - the life of a registrant:
 *
 *   OPEN --release--> DUE --> PROPOSED --> freed, if the state has no registration
 *                      ^---------'
 *
 * The mutex protects everything. Proposals and answers are collected under it, and
 * are carried out after it is unlocked. */
#include "fs/mount/registrar/registrar.h"

#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <uthash.h>

#include "base/mem.h"
#include "fs/tree/ops/registration.h"

enum {
	/* So many removals are in flight at most. This also bounds the work of a
	 * tick while there is no quorum. */
	PROPOSALS_MAX = 64,
	ANCESTOR_BITS = 1 << 15,
	DEPTH_MAX = LIMIT_PATH_BYTES / 2,
};

LIST_HEAD(wait_list, registrar_wait);
STAILQ_HEAD(registrant_queue, registrant);

/* A handle that has had a registration. */
struct registrant {
	struct registrar *registrar;
	uint64_t handle;
	uint64_t ino; /* of its latest file */
	bool is_closed;
	struct wait_list waits;
	struct buffer operation; /* that is about to be proposed */
	STAILQ_ENTRY(registrant) link;
	UT_hash_handle by_handle, by_ino;
};

struct registrar {
	struct registrar_config config;
	pthread_mutex_t mutex;
	struct registrant *handles; /* uthash */
	struct registrant *inos;    /* the same registrants */
	struct registrant_queue due;
	struct registrant_queue proposing;
	struct wait_list answers;
	unsigned proposal_count;
	bool is_paused; /* nothing is proposed until a tick */
	/* The next tick reads all registrations, or examines all waits. */
	bool needs_scan, needs_review;
	bool is_tick_due;
	bool is_stopped;
	bool is_freed; /* by the last proposal that is answered */
	/* The directories above the files of all waits, by their numbers modulo
	 * ANCESTOR_BITS. A false hit only causes a review, which clears old bits. */
	uint8_t ancestors[ANCESTOR_BITS / 8];
};

static void want_tick(struct registrar *g)
{
	if (!g->is_tick_due && !g->is_stopped) {
		g->is_tick_due = true;
		g->config.wake(g->config.context);
	}
}

/* A registration of an earlier session counts as absent, because the entry that
 * opens the next session ends it. */
static int read_registration(const struct registrar *g, uint64_t handle,
			     struct fs_registration *found)
{
	struct kv *kv = g->config.kv;

	return fs_registration_get(kv_newest(kv), kv_session(kv), handle,
				   found);
}

/* --- Registrants ---------------------------------------------------------- */

static struct registrant *find_by_handle(struct registrar *g, uint64_t handle)
{
	struct registrant *h;

	HASH_FIND(by_handle, g->handles, &handle, sizeof handle, h);
	return h;
}

static struct registrant *find_by_ino(struct registrar *g, uint64_t ino)
{
	struct registrant *h;

	HASH_FIND(by_ino, g->inos, &ino, sizeof ino, h);
	return h;
}

static void registrant_free(struct registrar *g, struct registrant *h)
{
	CHECK(LIST_EMPTY(&h->waits) && g->handles != nullptr &&
	      g->inos != nullptr);
	HASH_DELETE(by_handle, g->handles, h);
	HASH_DELETE(by_ino, g->inos, h);
	mem_free(h);
}

static void close_registrant(struct registrar *g, struct registrant *h)
{
	if (h != nullptr && !h->is_closed) {
		h->is_closed = true;
		STAILQ_INSERT_TAIL(&g->due, h, link);
	}
}

/* Return the registrant of a registration that the state has. It is added if
 * necessary. */
static struct registrant *adopt(struct registrar *g,
				const struct fs_registration *found)
{
	struct registrant *h = find_by_handle(g, found->registrant);

	if (h == nullptr) {
		h = mem_zalloc(sizeof *h);
		h->registrar = g;
		h->handle = found->registrant;
		HASH_ADD(by_handle, g->handles, handle, sizeof h->handle, h);
	} else {
		CHECK(g->inos != nullptr);
		HASH_DELETE(by_ino, g->inos, h);
	}
	h->ino = found->ino;
	HASH_ADD(by_ino, g->inos, ino, sizeof h->ino, h);
	if (!g->config.is_open(g->config.context, h->handle)) {
		close_registrant(g, h);
	}
	return h;
}

static void scan_later(struct registrar *g)
{
	g->needs_scan = true;
	want_tick(g);
}

static void learn(struct registrar *g, uint64_t handle)
{
	struct fs_registration found;
	int rc = read_registration(g, handle, &found);

	if (rc == 0) {
		(void)adopt(g, &found);
	} else if (rc != -ENOENT) {
		scan_later(g);
	}
}

static void scan(struct registrar *g)
{
	struct kv *kv = g->config.kv;
	CLEANUP(buffer_deinit) struct buffer handles = {};
	uint64_t handle;

	g->needs_scan = false;
	if (fs_registration_registrants(kv_newest(kv), kv_session(kv),
					&handles) != 0) {
		scan_later(g);
	}
	for (size_t pos = 0; pos < handles.size; pos += sizeof handle) {
		memcpy(&handle, handles.data + pos, sizeof handle);
		learn(g, handle);
	}
}

/* --- Waits ---------------------------------------------------------------- */

static void answer(struct registrar *g, struct registrar_wait *wait, int error)
{
	if (wait->is_waiting) {
		LIST_REMOVE(wait, link);
		wait->is_waiting = false;
	}
	wait->error = error;
	LIST_INSERT_HEAD(&g->answers, wait, link);
}

static void answer_all(struct registrar *g, struct registrant *h, int error)
{
	while (!LIST_EMPTY(&h->waits)) {
		answer(g, LIST_FIRST(&h->waits), error);
	}
}

static void review_later(struct registrar *g)
{
	g->needs_review = true;
	want_tick(g);
}

/* A directory may have moved while this walks up. Its notification is then still
 * to come, and finds its bit. */
static void mark_ancestors(struct registrar *g, uint64_t dir)
{
	struct kv_reader *state = kv_newest(g->config.kv);

	for (int i = 0; i < DEPTH_MAX && dir > FS_ROOT; i++) {
		g->ancestors[dir % ANCESTOR_BITS / 8] |=
			(uint8_t)(1U << dir % 8);
		if (fs_parent(state, dir, &dir) != 0) {
			review_later(g);
			return;
		}
	}
}

static bool may_be_ancestor(struct registrar *g, uint64_t ino)
{
	struct fs_attr attr;

	return (g->ancestors[ino % ANCESTOR_BITS / 8] & 1U << ino % 8) != 0 &&
	       (fs_getattr(kv_newest(g->config.kv), ino, &attr) != 0 ||
		S_ISDIR(attr.mode));
}

/* Answer the waits of a registrant if its file is gone. */
static void examine(struct registrar *g, struct registrant *h)
{
	struct fs_registration found;
	int rc;

	if (h == nullptr || LIST_EMPTY(&h->waits)) {
		return;
	}
	rc = read_registration(g, h->handle, &found);
	if (rc == 0 && found.is_in_place && found.ino == h->ino) {
		mark_ancestors(g, found.name.dir);
	} else {
		answer_all(g, h, rc == 0 || rc == -ENOENT ? 0 : EIO);
	}
}

static void review(struct registrar *g)
{
	g->needs_review = false;
	memset(g->ancestors, 0, sizeof g->ancestors);
	for (struct registrant *h = g->handles; h != nullptr;
	     h = h->by_handle.next) {
		examine(g, h);
	}
}

/* --- Removals ------------------------------------------------------------- */

/* The origin is not the mount, because the kernel raises no event for this. */
static void encode(struct registrar *g, const struct fs_registration *found,
		   struct buffer *out)
{
	struct fs_op op = fs_registration_end(found);

	op.origin.uid = FS_UID_UNKNOWN;
	snprintf(op.origin.node, sizeof op.origin.node, "%s", g->config.node);
	fs_op_encode(&op, out);
}

static void pause_until_tick(struct registrar *g)
{
	g->is_paused = true;
	want_tick(g);
}

static void take_due(struct registrar *g)
{
	struct fs_registration found;
	struct registrant *h;

	while (!g->is_paused && !g->is_stopped &&
	       g->proposal_count < PROPOSALS_MAX &&
	       (h = STAILQ_FIRST(&g->due)) != nullptr) {
		int rc = read_registration(g, h->handle, &found);

		STAILQ_REMOVE_HEAD(&g->due, link);
		if (rc == -ENOENT) {
			registrant_free(g, h);
		} else if (rc != 0) {
			STAILQ_INSERT_TAIL(&g->due, h, link);
			pause_until_tick(g);
		} else {
			encode(g, &found, &h->operation);
			g->proposal_count++;
			STAILQ_INSERT_TAIL(&g->proposing, h, link);
		}
	}
}

static void on_done(void *context, int status, struct bytes encoded);

static void propose(struct registrant *h)
{
	const struct registrar_config *config = &h->registrar->config;
	struct buffer operation = h->operation;

	h->operation = (struct buffer){};
	(void)kv_propose(config->kv, buffer_bytes(&operation),
			 clock_ms() + config->timeout_ms, on_done, h);
	buffer_deinit(&operation);
}

static void destroy(struct registrar *g)
{
	while (g->handles != nullptr) {
		registrant_free(g, g->handles);
	}
	pthread_mutex_destroy(&g->mutex);
	mem_free(g);
}

/* Unlock the mutex and carry out what was collected under it. */
static void unlock_and_act(struct registrar *g)
{
	struct registrant_queue proposing = STAILQ_HEAD_INITIALIZER(proposing);
	struct registrar_wait *wait = LIST_FIRST(&g->answers);
	bool is_unused = g->is_freed && g->proposal_count == 0;
	struct registrant *h;

	take_due(g);
	STAILQ_CONCAT(&proposing, &g->proposing);
	LIST_INIT(&g->answers);
	pthread_mutex_unlock(&g->mutex);
	while ((h = STAILQ_FIRST(&proposing)) != nullptr) {
		STAILQ_REMOVE_HEAD(&proposing, link);
		propose(h);
	}
	for (struct registrar_wait *next; wait != nullptr; wait = next) {
		next = LIST_NEXT(wait, link);
		wait->done(wait);
	}
	if (is_unused) {
		destroy(g);
	}
}

/* --- Events of kv --------------------------------------------------------- */

/* Whatever the result is, the state tells whether the registration has ended. */
static void on_done(void *context, int status, struct bytes encoded)
{
	struct registrant *h = context;
	struct registrar *g = h->registrar;
	struct fs_result result;

	pthread_mutex_lock(&g->mutex);
	g->proposal_count--;
	STAILQ_INSERT_TAIL(&g->due, h, link);
	if (status != 0 || fs_result_decode(encoded, &result) != 0 ||
	    result.error != 0) {
		pause_until_tick(g);
	}
	unlock_and_act(g);
}

/* A file that a rename replaces has only FS_NOTIFICATION_ATTR. */
static void take_notification(struct registrar *g,
			      const struct fs_notification *n)
{
	if (n->kind == FS_NOTIFICATION_REGISTRATION &&
	    n->session == kv_session(g->config.kv)) {
		learn(g, n->registrant);
	}
	if (n->kind == FS_NOTIFICATION_ENTRY ||
	    n->kind == FS_NOTIFICATION_ATTR) {
		examine(g, find_by_ino(g, n->ino));
	}
	if (n->kind == FS_NOTIFICATION_ENTRY && !g->needs_review &&
	    may_be_ancestor(g, n->ino)) {
		review_later(g);
	}
}

static void on_notification(void *context, uint64_t, struct bytes encoded)
{
	struct registrar *g = context;
	struct fs_notification notification;

	pthread_mutex_lock(&g->mutex);
	if (fs_notification_decode(encoded, &notification) == 0) {
		take_notification(g, &notification);
	} else {
		g->needs_review = true;
		scan_later(g);
	}
	unlock_and_act(g);
}

/* --- Life cycle ----------------------------------------------------------- */

struct registrar *registrar_new(const struct registrar_config *config)
{
	struct registrar *g = mem_zalloc(sizeof *g);

	g->config = *config;
	pthread_mutex_init(&g->mutex, nullptr);
	STAILQ_INIT(&g->due);
	STAILQ_INIT(&g->proposing);
	return g;
}

void registrar_start(struct registrar *g)
{
	kv_watch(g->config.kv, on_notification, g);
	pthread_mutex_lock(&g->mutex);
	scan(g);
	unlock_and_act(g);
}

void registrar_stop(struct registrar *g)
{
	kv_unwatch(g->config.kv, on_notification, g);
	pthread_mutex_lock(&g->mutex);
	g->is_stopped = true;
	for (struct registrant *h = g->handles; h != nullptr;
	     h = h->by_handle.next) {
		answer_all(g, h, ENOTCONN);
	}
	unlock_and_act(g);
}

void registrar_free(struct registrar *g)
{
	pthread_mutex_lock(&g->mutex);
	g->is_freed = true;
	unlock_and_act(g);
}

void registrar_tick(struct registrar *g)
{
	pthread_mutex_lock(&g->mutex);
	g->is_tick_due = false;
	g->is_paused = false;
	if (g->needs_review && !g->is_stopped) {
		review(g);
	}
	if (g->needs_scan && !g->is_stopped) {
		scan(g);
	}
	unlock_and_act(g);
}

/* --- Calls ---------------------------------------------------------------- */

void registrar_release(struct registrar *g, uint64_t handle)
{
	pthread_mutex_lock(&g->mutex);
	close_registrant(g, find_by_handle(g, handle));
	unlock_and_act(g);
}

bool registrar_is_removing(struct registrar *g, uint64_t ino)
{
	const struct registrant *h;
	bool is;

	pthread_mutex_lock(&g->mutex);
	h = find_by_ino(g, ino);
	is = h != nullptr && h->is_closed;
	pthread_mutex_unlock(&g->mutex);
	return is;
}

static void begin_wait(struct registrar *g, struct registrar_wait *wait)
{
	struct fs_registration found;
	int rc = read_registration(g, wait->handle, &found);
	struct registrant *h;

	if (rc != 0) {
		answer(g, wait, rc == -ENOENT ? 0 : EIO);
		return;
	}
	h = adopt(g, &found);
	wait->is_waiting = true;
	LIST_INSERT_HEAD(&h->waits, wait, link);
	examine(g, h);
}

void registrar_wait(struct registrar *g, struct registrar_wait *wait)
{
	pthread_mutex_lock(&g->mutex);
	if (g->is_stopped || wait->is_interrupted) {
		answer(g, wait, g->is_stopped ? ENOTCONN : EINTR);
	} else {
		begin_wait(g, wait);
	}
	unlock_and_act(g);
}

void registrar_interrupt(struct registrar *g, struct registrar_wait *wait)
{
	pthread_mutex_lock(&g->mutex);
	wait->is_interrupted = true;
	if (wait->is_waiting) {
		answer(g, wait, EINTR);
		want_tick(g);
	}
	pthread_mutex_unlock(&g->mutex);
}
