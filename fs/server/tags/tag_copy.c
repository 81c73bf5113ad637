/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/tags/tag_copy.h"

#include <errno.h>
#include <search.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"

enum { STEPS_AT_ONCE = 64 };

struct shared_file {
	uint64_t source;
	uint64_t copy; /* 0: it has not been made yet */
};

static int by_source(const void *a, const void *b)
{
	const struct shared_file *x = a, *y = b;

	return (x->source > y->source) - (x->source < y->source);
}

static void on_made(struct step_queue *q, uint64_t number, uint64_t ino)
{
	struct tag_copy *c = CONTAINER_OF(q, struct tag_copy, feed.queue);
	struct shared_file *file = c->makers[number % STEP_QUEUE_COUNT_MAX];

	if (file != nullptr) {
		file->copy = ino;
	}
}

/* Turn the step for a further name into a link. False: the copy does not exist yet. */
static bool prepare_name(struct tag_copy *c, struct copy_step *step)
{
	struct shared_file **maker =
		&c->makers[c->feed.queue.end % STEP_QUEUE_COUNT_MAX];
	struct shared_file wanted = {.source = step->source->ino};
	struct shared_file **found = tfind(&wanted, &c->shared, by_source);

	*maker = nullptr;
	c->link_depth = found != nullptr ? step->depth : 0;
	if (found != nullptr) {
		step->linked = (*found)->copy;
		step->data = bytes_of(nullptr, 0);
		tree_walk_skip_content(c->walk);
		return step->linked != 0;
	}
	if (!S_ISDIR(step->mode) && step->source->nlink > 1) {
		*maker = mem_copy(&wanted, sizeof wanted);
		found = tsearch(*maker, &c->shared, by_source);
		CHECK(found != nullptr);
	}
	return true;
}

/* False: the step must wait for an earlier one. */
static bool queue_step(struct tag_copy *c, struct copy_step *step)
{
	bool repeats = step->kind == COPY_XATTR && step->depth > 0 &&
		       step->depth == c->link_depth;

	if (step->kind == COPY_MAKE && !prepare_name(c, step)) {
		return false;
	}
	step->kind = step->kind == COPY_BEGIN ? COPY_RIGHTS : step->kind;
	if (step->kind == COPY_LIMITS && step->depth == 0) {
		c->limits = step->limits;
	} else if (!repeats) {
		step_queue_add(&c->feed.queue, step);
		c->copied_bytes += step->data.size;
	}
	step->kind = 0;
	return true;
}

static int take_step(struct command_call *call, struct tag_copy *c)
{
	int rc = tree_walk_next(c->walk, &c->step);
	uint32_t mode = c->step.mode;

	if (rc != 0 ||
	    (c->step.kind != COPY_BEGIN && c->step.kind != COPY_MAKE) ||
	    !(S_ISDIR(mode) || S_ISREG(mode))) {
		return rc;
	}
	return scope_permits(call->scope, &call->view->reader, c->step.source,
			     S_ISDIR(mode) ? R_OK | X_OK : R_OK)
		       ? 0
		       : -EACCES;
}

enum tag_copy_progress tag_copy_advance(struct command_call *call,
					struct tag_copy *c)
{
	struct step_feed *f = &c->feed;

	f->queue.on_made = on_made;
	for (int i = 0; i < STEPS_AT_ONCE; i++) {
		if (!step_feed_advance(call, f)) {
			return TAG_COPY_FAILS;
		}
		if (c->step.kind == 0) {
			f->error = -take_step(call, c);
		}
		if (f->error != 0) {
			buffer_printf(&f->blamed, "%s",
				      tree_walk_path(c->walk));
			return TAG_COPY_FAILS;
		}
		if (c->step.kind == COPY_COMMIT) {
			return step_queue_count(&f->queue) > 0 ? TAG_COPY_WAITS
							       : TAG_COPY_ENDS;
		}
		if (!step_feed_has_room(f) || !queue_step(c, &c->step)) {
			return TAG_COPY_WAITS;
		}
	}
	return TAG_COPY_GOES_ON;
}

void tag_copy_deinit(struct command_call *call, struct tag_copy *c)
{
	step_feed_deinit(call, &c->feed);
	tree_walk_free(c->walk);
	tdestroy(c->shared, mem_free);
}
