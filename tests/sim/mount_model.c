/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/mount_model.h"

#include <errno.h>

#include "fs/mount/cache/attr_cache.h"
#include "fs/mount/cache/dentry_cache.h"
#include "fs/tree/cache_key.h"
#include "tests/sim/client.h"
#include "tests/sim/lease_safety.h"
#include "tests/sim/oracle.h"

enum { TRUNCATE_ORDER_POLL_MS = 5 };

/* A thread that serves one caller, and its present request. */
struct server {
	struct daemon *daemon;
	struct kernel_caller *caller;
	pid_t pid; /* of the caller */
	uint64_t came_ms, since;
	bool is_ready; /* the barrier is answered */
	struct kernel_reply reply;
};

struct daemon {
	struct kernel *kernel;
	struct kv *kv;
	struct attr_cache *attrs;
	struct dentry_cache *names;
	struct server servers[KERNEL_CALLERS];
	unsigned running; /* servers */
	bool is_stopping, has_stopped;
};

static struct daemon daemons[SIM_NODES_MAX];

/* --- Replies -------------------------------------------------------------- */

static void promise_attr(struct server *s, uint64_t name)
{
	struct attr_reply r = {&s->reply.attr, s->since, s->came_ms, name};

	s->reply.attr_ms = attr_cache_timeout(s->daemon->attrs, &r);
	if (s->reply.attr_ms != 0 &&
	    dentry_cache_is_closed(s->daemon->names, r.attr)) {
		s->reply.attr_ms = 0;
	}
	if (s->reply.attr_ms != 0) {
		lease_safety_promised(sim_who(), s->came_ms + s->reply.attr_ms);
	}
}

static bool is_guarded(const struct server *s)
{
	const struct fs_attr *attr = &s->reply.attr;
	struct kv_cache_keys rights = {1, {fs_cache_key_of_rights(attr->ino)}};

	return attr->nlink == 1 &&
	       kv_read_lease(s->daemon->kv, &rights, s->since) != 0;
}

static void reply_failure(struct server *s)
{
	kernel_answer(s->caller, &(struct kernel_reply){.has_failed = true});
}

static void reply_attr(struct server *s)
{
	uint64_t began_ms = clock_ms();

	promise_attr(s, 0);
	kernel_answer(s->caller, &s->reply);
	if (s->reply.attr_ms != 0) {
		attr_cache_sent(s->daemon->attrs, s->reply.attr.ino, began_ms);
	}
}

static void reply_entry(struct server *s, struct bytes name)
{
	struct dentry_reply r = {.dir = FS_ROOT,
				 .cache_key =
					 fs_cache_key_of_name(FS_ROOT, name),
				 .since = s->since,
				 .caller = s->pid};
	uint64_t began_ms = clock_ms();
	struct daemon *d = s->daemon;
	uint32_t name_ms;

	if (s->reply.attr.ino != 0) {
		attr_cache_learn(d->attrs, &s->reply.attr, FS_ROOT, name);
		promise_attr(s, r.cache_key);
	}
	/* The model has only files. Half of them get the timeouts of
	 * directories. */
	r.is_directory = s->reply.attr.ino % 2 == 1;
	name_ms = dentry_cache_timeout(d->names, &r);
	if (name_ms != 0 && (s->reply.attr.ino == 0 || is_guarded(s))) {
		s->reply.name_ms = name_ms;
	}
	kernel_answer(s->caller, &s->reply);
	if (name_ms != 0) {
		dentry_cache_sent(d->names, &r);
	}
	if (s->reply.attr_ms != 0) {
		attr_cache_sent(d->attrs, s->reply.attr.ino, began_ms);
	}
}

/* --- Requests ------------------------------------------------------------- */

static void on_ready(void *context, int status, bool fell_back)
{
	struct server *s = context;

	s->is_ready = true;
	s->reply.has_failed = status != 0;
	s->reply.fell_back = fell_back;
	sim_wake(&s->caller->asked);
}

static bool pass_barrier(struct server *s, enum kv_reads reads)
{
	uint64_t number;

	s->is_ready = false;
	number = kv_barrier(s->daemon->kv, reads, on_ready, s);
	while (!s->is_ready) {
		sim_wait(&s->caller->asked, UINT64_MAX);
		if (s->daemon->is_stopping) {
			kv_barrier_interrupt(s->daemon->kv, number);
		}
	}
	/* The root falls back sooner than a fresh read may. That must not excuse
	 * a stale answer about a name in it. */
	s->reply.fell_back = s->reply.fell_back && reads == KV_READS_FRESH;
	return !s->reply.has_failed;
}

static bool look_up(struct server *s, struct bytes name)
{
	struct kv *kv = s->daemon->kv;
	int rc;

	s->since = kv_applied(kv);
	rc = fs_lookup(kv_newest(kv), FS_ROOT, name, &s->reply.attr);
	if (rc != 0) {
		s->reply.attr = (struct fs_attr){};
	}
	return rc == 0 || rc == -ENOENT;
}

static bool is_name_covered(struct server *s, struct bytes name)
{
	struct kv_cache_keys cache_keys =
		client_cache_keys(name, s->reply.attr.ino);

	return kv_is_fresh(s->daemon->kv, &cache_keys, s->since);
}

static void serve_lookup(struct server *s, struct bytes name)
{
	struct kv_cache_keys cache_keys = client_cache_keys(name, 0);
	struct kv *kv = s->daemon->kv;

	if ((kv_is_fresh(kv, &cache_keys, kv_applied(kv)) && look_up(s, name) &&
	     is_name_covered(s, name)) ||
	    (pass_barrier(s, KV_READS_FRESH) && look_up(s, name))) {
		reply_entry(s, name);
	} else {
		reply_failure(s);
	}
}

static bool await_inode(struct server *s, uint64_t ino)
{
	struct kv_cache_keys cache_keys = fs_cache_keys_of_inode(ino);
	struct kv *kv = s->daemon->kv;

	if (ino == FS_ROOT) {
		return kv_read_lease(kv, &cache_keys, kv_applied(kv)) != 0 ||
		       pass_barrier(s, KV_READS_TRIED);
	}
	return kv_is_fresh(kv, &cache_keys, kv_applied(kv)) ||
	       pass_barrier(s, KV_READS_FRESH);
}

static bool read_when_open(struct server *s, uint64_t ino)
{
	struct daemon *d = s->daemon;

	for (;;) {
		s->since = kv_applied(d->kv);
		if (fs_getattr(kv_newest(d->kv), ino, &s->reply.attr) != 0) {
			return false;
		}
		if (!dentry_cache_is_closed(d->names, &s->reply.attr)) {
			return true;
		}
		mark_hit(MARK_CLOSED_DIRECTORY_WAITS);
		sim_sleep(TRUNCATE_ORDER_POLL_MS * SIM_MS);
	}
}

static void serve_getattr(struct server *s, uint64_t ino)
{
	if (await_inode(s, ino) && read_when_open(s, ino)) {
		reply_attr(s);
	} else {
		reply_failure(s);
	}
}

/* --- Tasks ---------------------------------------------------------------- */

static void server_main(void *context)
{
	struct server *s = context;
	struct kernel_caller *c = s->caller;

	while (!s->daemon->is_stopping) {
		if (c->state != CALLER_ASKING) {
			sim_wait(&c->asked, UINT64_MAX);
			continue;
		}
		s->came_ms = clock_ms();
		s->reply = (struct kernel_reply){};
		if (c->name != nullptr) {
			serve_lookup(s, bytes_of_text(c->name));
		} else {
			serve_getattr(s, c->ino);
		}
	}
	s->daemon->running--;
}

static void serve_forgets(struct daemon *d)
{
	while (d->running > 0) {
		const struct kernel_forget *f = d->kernel->forgets;

		if (f == nullptr) {
			sim_wait(&d->kernel->forgot, UINT64_MAX);
			continue;
		}
		d->kernel->forgets = f->next;
		attr_cache_forget(d->attrs, f->ino, f->count);
	}
}

/* A caller uses no processor time, and sleeps unless it has just been woken. */
static uint64_t progress_of(pid_t caller)
{
	const struct kernel *k = daemons[sim_who()].kernel;

	return k->callers[caller - 1].state == CALLER_WOKEN ? 0 : UINT64_MAX;
}

static void on_notification(void *context, uint64_t index, struct bytes encoded)
{
	struct daemon *d = context;
	struct fs_notification note;
	bool is_known = fs_notification_decode(encoded, &note) == 0;

	attr_cache_on_notification(d->attrs, is_known ? &note : nullptr);
	dentry_cache_on_notification(d->names, index,
				     is_known ? &note : nullptr);
	dentry_cache_look(d->names);
}

static void daemon_main(void *context)
{
	struct daemon *d = context;
	struct kernel *k = d->kernel;

	d->attrs = attr_cache_new(d->kv, kernel_revoke, k);
	d->names = dentry_cache_new(d->kv, progress_of);
	attr_cache_set_dentry_cache(d->attrs, d->names);
	kv_watch(d->kv, on_notification, d);
	for (int i = 0; i < KERNEL_CALLERS; i++) {
		d->servers[i] = (struct server){
			.daemon = d, .caller = &k->callers[i], .pid = i + 1};
		d->running++;
		sim_spawn(k->node, "server", server_main, &d->servers[i]);
	}
	serve_forgets(d);
	kv_unwatch(d->kv, on_notification, d);
	attr_cache_free(d->attrs);
	dentry_cache_free(d->names);
	kernel_abort(k);
	d->has_stopped = true;
}

void mount_model_start(struct kernel *k)
{
	daemons[k->node] = (struct daemon){.kernel = k, .kv = sim_kv(k->node)};
	sim_spawn(k->node, "mount", daemon_main, &daemons[k->node]);
}

struct kernel *mount_model_kernel(int node)
{
	return daemons[node].kernel;
}

bool mount_model_stop(int node)
{
	struct daemon *d = &daemons[node];

	d->is_stopping = true;
	for (unsigned i = 0; i < KERNEL_CALLERS; i++) {
		sim_wake(&d->kernel->callers[i].asked);
	}
	sim_wake(&d->kernel->forgot);
	return d->has_stopped;
}
