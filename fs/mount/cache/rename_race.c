/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/cache/rename_race.h"

#include <stdatomic.h>
#include <sys/queue.h>
#include <uthash.h>

#include "base/clock.h"
#include "base/mem.h"
#include "fs/mount/cache/dentry_cache.h"
#include "fs/mount/kernel/caller.h"
#include "fs/tree/history/journal.h"

/* The threads that are remembered. The one that has been silent longest makes room. */
enum { WALKS_MAX = 1024 };
/* A thread that was killed never begins again, so it is awaited only for so long. */
enum { RESTART_MS = 30000 };
/* RR4: the last daemon may have applied so many events between the two LOOKUPs. */
enum { INHERITED_EVENTS = 1024 };
#define UNKNOWN_INO UINT64_MAX

struct step {
	struct kernel_name name;
	uint64_t ino; /* 0: the LOOKUP has failed, or a GETATTR has followed */
};

/* What is known of the path walk of one thread. */
struct walk {
	pid_t thread;
	/* Its last two names. The kernel asks twice for one that has changed, and the other node's
	 * rename may come between those requests. */
	struct step earlier, last;
	bool is_refused;
	uint64_t refused_ms; /* the last time; 0: never */
	TAILQ_ENTRY(walk) link;
	UT_hash_handle hh;
};

struct rename_race {
	struct kv *kv;
	struct kernel_inodes *inodes;
	/* RR4. A request that arrives later is not part of a walk that the last daemon saw. */
	uint64_t inherited_index, inherits_until_ms;
	pthread_mutex_t lock;
	struct walk *by_thread;
	TAILQ_HEAD(, walk) by_age;
	atomic_uint refused_count;
	_Atomic uint64_t refused_ms; /* the latest of all walks */
};

/* --- With the lock held --------------------------------------------------- */

static struct walk *find(const struct rename_race *r, pid_t thread)
{
	struct walk *w;

	HASH_FIND(hh, r->by_thread, &thread, sizeof thread, w);
	return w;
}

static void end_walk(struct rename_race *r, struct walk *w)
{
	if (w->is_refused) {
		r->refused_count--;
	}
	w->is_refused = false;
	w->earlier.ino = 0;
	w->last.ino = 0;
}

static void discard(struct rename_race *r, struct walk *w)
{
	end_walk(r, w);
	TAILQ_REMOVE(&r->by_age, w, link);
	HASH_DEL(r->by_thread, w);
	mem_free(w);
}

static struct walk *use(struct rename_race *r, pid_t thread)
{
	struct walk *w = find(r, thread);

	if (w != NULL) {
		TAILQ_REMOVE(&r->by_age, w, link);
	} else {
		w = mem_zalloc(sizeof *w);
		w->thread = thread;
		w->last.ino = UNKNOWN_INO;
		HASH_ADD(hh, r->by_thread, thread, sizeof w->thread, w);
	}
	if (HASH_COUNT(r->by_thread) > WALKS_MAX) {
		discard(r, TAILQ_FIRST(&r->by_age));
	}
	TAILQ_INSERT_TAIL(&r->by_age, w, link);
	return w;
}

/* --- The judgement -------------------------------------------------------- */

static bool has_name(const struct step *s, const struct answered_lookup *l)
{
	return s->name.dir == l->dir &&
	       bytes_equal(bytes_of_text(s->name.text), l->name);
}

static bool repeats(const struct walk *w, const struct answered_lookup *l)
{
	return w->last.ino == l->ino && has_name(&w->last, l);
}

static const struct step *step_before(const struct walk *w,
				      const struct answered_lookup *l)
{
	return has_name(&w->last, l) ? &w->earlier : &w->last;
}

/* Record the LOOKUP, and return the walk as it was before. */
static struct walk advance(struct rename_race *r,
			   const struct answered_lookup *l)
{
	struct walk before, *w;

	pthread_mutex_lock(&r->lock);
	w = use(r, l->thread);
	before = *w;
	if (!repeats(w, l)) {
		end_walk(r, w);
		w->earlier = *step_before(&before, l);
		w->last.ino = l->ino;
		(void)kernel_name_take(&w->last.name, l->dir, l->name);
	}
	pthread_mutex_unlock(&r->lock);
	return before;
}

static bool has_lost_name(const struct rename_race *r, const struct step *s)
{
	struct fs_attr attr;

	return fs_lookup(kv_newest(r->kv), s->name.dir,
			 bytes_of_text(s->name.text), &attr) != 0 ||
	       attr.ino != s->ino;
}

/* A call that begins again does not use the names that were cached before (RR2). */
static bool may_have_used_cached_name(const struct rename_race *r,
				      const struct walk *w,
				      const struct answered_lookup *l)
{
	uint64_t cached_ms = kernel_inodes_other_name_cached_ms(
		r->inodes, l->ino, l->dir, l->name);

	return cached_ms > w->refused_ms &&
	       l->arrived_ms < cached_ms + NAME_RUN_MS;
}

static bool moves(const struct fs_event *e, uint64_t ino)
{
	return (e->kind == FS_EVENT_RENAME || e->kind == FS_EVENT_EXCHANGE) &&
	       (e->ino == ino || e->replaced == ino);
}

static bool was_renamed_in_takeover(const struct rename_race *r, uint64_t ino)
{
	struct kv_reader *state = kv_newest(r->kv);
	struct fs_journal_span span;
	struct buffer memory = {0};
	struct fs_event e;
	size_t inherited = 0;
	bool is_found = false;

	if (fs_journal_span(state, &span) != 0) {
		return false;
	}
	while (!is_found && inherited < INHERITED_EVENTS &&
	       span.next > span.first &&
	       fs_journal_get(state, --span.next, &memory, &e) == 0) {
		inherited += e.index <= r->inherited_index;
		is_found = moves(&e, ino);
	}
	buffer_deinit(&memory);
	return is_found;
}

/* RR1 and RR4 */
static bool is_suspect(const struct rename_race *r, const struct walk *before,
		       const struct answered_lookup *l)
{
	const struct step *s = step_before(before, l);

	if (s->ino == UNKNOWN_INO && rename_race_follows_takeover(r, l) &&
	    caller_renames(l->thread) && was_renamed_in_takeover(r, l->ino)) {
		return true;
	}
	return s->ino == l->ino ? has_lost_name(r, s)
				: may_have_used_cached_name(r, before, l);
}

static void refuse(struct rename_race *r, pid_t thread)
{
	struct walk *w;

	pthread_mutex_lock(&r->lock);
	TAILQ_FOREACH (w, &r->by_age, link) {
		if (w->is_refused && clock_ms() >= w->refused_ms + RESTART_MS) {
			end_walk(r, w);
		}
	}
	w = use(r, thread);
	if (!w->is_refused) {
		r->refused_count++;
	}
	w->is_refused = true;
	w->refused_ms = clock_ms();
	r->refused_ms = w->refused_ms;
	pthread_mutex_unlock(&r->lock);
}

/* --- The interface -------------------------------------------------------- */

bool rename_race_refuses(struct rename_race *r, const struct answered_lookup *l)
{
	struct walk before = advance(r, l);

	if (l->ino == 0 ||
	    !(repeats(&before, l) ? before.is_refused
				  : is_suspect(r, &before, l)) ||
	    !caller_renames(l->thread)) {
		return false;
	}
	refuse(r, l->thread);
	return true;
}

bool rename_race_follows_takeover(const struct rename_race *r,
				  const struct answered_lookup *l)
{
	return l->arrived_ms < r->inherits_until_ms;
}

void rename_race_on_getattr(struct rename_race *r, pid_t thread)
{
	struct walk *w;

	pthread_mutex_lock(&r->lock);
	w = clock_ms() < r->inherits_until_ms ? use(r, thread)
					      : find(r, thread);
	if (w != NULL) {
		end_walk(r, w);
	}
	pthread_mutex_unlock(&r->lock);
}

bool rename_race_awaits_getattr(const struct rename_race *r)
{
	return r->refused_count > 0 && clock_ms() < r->refused_ms + RESTART_MS;
}

struct rename_race *rename_race_new(struct kv *kv, struct kernel_inodes *inodes)
{
	struct rename_race *r = mem_zalloc(sizeof *r);

	r->kv = kv;
	r->inodes = inodes;
	pthread_mutex_init(&r->lock, NULL);
	TAILQ_INIT(&r->by_age);
	return r;
}

void rename_race_inherit(struct rename_race *r, uint64_t index)
{
	r->inherited_index = index;
	r->inherits_until_ms = clock_ms() + RESTART_MS;
}

void rename_race_free(struct rename_race *r)
{
	while (r->by_thread != NULL) {
		discard(r, r->by_thread);
	}
	pthread_mutex_destroy(&r->lock);
	mem_free(r);
}
