/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/fence/lost_mappers.h"

#include "base/mem.h"
#include "fs/mount/handle/handle_invariants.h"
#include "fs/mount/handle/handle_sharers.h"
#include "fs/mount/kernel/caller.h"

enum { FORKS_MAX = 16 };

/* A process id or a program, and the fenced process to which it leads. */
struct clue {
	long key;
	pid_t loser;
	bool has_exited; /* of a source */
	UT_hash_handle hh;
};

/* One attempt to settle the reports. The clues are uthashes by key. */
struct round {
	uint64_t settled_count, reported_count;
	size_t losers_size;
	struct clue *losers, *ancestors, *programs;
	struct clue *images; /* by image_key() */
	struct clue *
		sources; /* the openers and the latest fillers of handles with pages */
};

static struct clue *find(struct clue *clues, long key)
{
	struct clue *c;

	HASH_FIND(hh, clues, &key, sizeof key, c);
	return c;
}

static void add(struct clue **clues, long key, pid_t loser)
{
	if (find(*clues, key) == nullptr) {
		struct clue *c = mem_zalloc(sizeof *c);

		c->key = key;
		c->loser = loser;
		HASH_ADD(hh, *clues, key, sizeof key, c);
	}
}

static long image_key(long program, uint32_t image)
{
	return (long)((uint64_t)program << 32 | image);
}

static void free_clues(struct clue *clues)
{
	struct clue *c = clues;

	HASH_CLEAR(hh, clues);
	for (struct clue *next; c != nullptr; c = next) {
		next = c->hh.next;
		mem_free(c);
	}
}

/* --- A round -------------------------------------------------------------- */

static void begin_round(struct lost_mappers *l, struct round *r)
{
	const struct handle *handle;
	pid_t loser;

	pthread_mutex_lock(&l->handles->lock);
	*r = (struct round){.settled_count = l->settled_count,
			    .reported_count = l->reported_count,
			    .losers_size = l->losers.size};
	for (size_t pos = 0; pos < l->losers.size; pos += sizeof loser) {
		memcpy(&loser, l->losers.data + pos, sizeof loser);
		add(&r->losers, loser, loser);
	}
	LIST_FOREACH (handle, &l->handles->all, all_link) {
		if (handle->may_map && handle->inode->filled != 0) {
			add(&r->sources, handle_sharer(handle, 0), 0);
			add(&r->sources, handle->process, 0);
		}
	}
	handles_unlock(l->handles);
}

static void examine_processes(struct round *r)
{
	for (const struct clue *c = r->losers; c != nullptr; c = c->hh.next) {
		long program = caller_program(c->loser);
		pid_t parent = caller_forked_from(c->loser);

		if (program != 0) {
			add(&r->programs, program, c->loser);
			add(&r->images,
			    image_key(program, caller_image(c->loser)),
			    c->loser);
		}
		for (int i = 0; i < FORKS_MAX && parent != 0; i++) {
			add(&r->ancestors, parent, c->loser);
			parent = caller_forked_from(parent);
		}
	}
	for (struct clue *c = r->sources; c != nullptr; c = c->hh.next) {
		c->has_exited = caller_has_exited((pid_t)c->key);
	}
}

/* The kernel does not say who has stored, so the pages of all files are in doubt. The drop ends
 * that doubt, and programs that have the pages of a marked file get SIGBUS only after it. */
static void doubt_pages(const struct lost_mappers *l)
{
	size_t count;
	uint64_t *inos = handles_files(l->handles, true, &count);

	for (size_t i = 0; i < count; i++) {
		page_copies_doubt(l->copies, inos[i]);
		invalidate_queue_add(l->invalidations, inos[i]);
	}
	mem_free(inos);
}

static const struct clue *find_sharer(struct clue *clues,
				      const struct handle *handle)
{
	const struct clue *c = nullptr;

	for (size_t i = 0; i < handle_sharer_count(handle) && c == nullptr;
	     i++) {
		c = find(clues, handle_sharer(handle, i));
	}
	return c;
}

static bool has_exited(const struct round *r, pid_t source)
{
	const struct clue *c = find(r->sources, source);

	return c != nullptr && c->has_exited;
}

static bool may_have_unknown_sharers(const struct round *r,
				     const struct handle *handle)
{
	return has_exited(r, handle_sharer(handle, 0)) ||
	       has_exited(r, handle->process) ||
	       (handle->sharers != nullptr && handle->sharers->is_incomplete);
}

/* What is not known of the handle or of a loser matches anything. */
static const struct clue *find_by_program(const struct round *r,
					  const struct handle *handle)
{
	const struct clue *c;

	if (handle->program <= 0) {
		return r->programs;
	}
	if (handle->image == 0) {
		return find(r->programs, handle->program);
	}
	c = find(r->images, image_key(handle->program, handle->image));
	return c != nullptr ? c
			    : find(r->images, image_key(handle->program, 0));
}

/* Return the clue to a fenced process that may store through the handle, or nullptr. */
static const struct clue *find_loser(const struct round *r,
				     const struct handle *handle)
{
	/* The process has shared the handle (LM2). */
	const struct clue *c = find_sharer(r->losers, handle);

	if (c != nullptr || handle->inode->filled == 0) {
		return c;
	}
	/* It may have inherited a map from a sharer (LM3). */
	c = find_sharer(r->ancestors, handle);
	if (c != nullptr || !may_have_unknown_sharers(r, handle)) {
		return c;
	}
	return find_by_program(r, handle);
}

/* The lock is held. */
static void mark_handles(struct handles *h, const struct round *r)
{
	struct handle *handle;

	LIST_FOREACH (handle, &h->all, all_link) {
		const struct clue *c = handle->may_map && !handle->fenced.is_set
					       ? find_loser(r, handle)
					       : nullptr;

		if (c != nullptr) {
			handle_fence_stores_locked(h, handle, c->loser);
		}
	}
}

static void end_round(struct lost_mappers *l, struct round *r)
{
	pthread_mutex_lock(&l->handles->lock);
	if (l->settled_count == r->settled_count) {
		if (r->losers_size > 0) {
			mark_handles(l->handles, r);
			l->losers.size -= r->losers_size;
			memmove(l->losers.data, l->losers.data + r->losers_size,
				l->losers.size);
		}
		l->settled_count = r->reported_count;
	}
	handles_unlock(l->handles);
	free_clues(r->losers);
	free_clues(r->ancestors);
	free_clues(r->programs);
	free_clues(r->images);
	free_clues(r->sources);
}

/* --- The interface -------------------------------------------------------- */

void lost_mappers_settle(struct lost_mappers *l)
{
	uint64_t goal = l->reported_count;

	while (l->settled_count < goal) {
		struct round r;

		begin_round(l, &r);
		doubt_pages(l);
		examine_processes(&r);
		end_round(l, &r);
	}
}

void lost_mappers_report(struct lost_mappers *l, pid_t process, bool is_fenced)
{
	pthread_mutex_lock(&l->handles->lock);
	if (is_fenced) {
		buffer_append(&l->losers, &process, sizeof process);
	}
	l->reported_count++;
	pthread_mutex_unlock(&l->handles->lock);
}

void lost_mappers_deinit(struct lost_mappers *l)
{
	buffer_deinit(&l->losers);
}
