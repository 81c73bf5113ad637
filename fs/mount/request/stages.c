/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/request/stages.h"

static bool is_due(const struct stage *s, const struct request *r, int error)
{
	return (error == 0 || s->end != nullptr) &&
	       (s->when == nullptr || s->when(r));
}

void stages_resume(struct request *r, int result)
{
	while (result >= 0) {
		const struct stage *s = r->stage++;

		if (s->run == nullptr && s->end == nullptr) {
			request_reply_error(r, result);
			return;
		}
		if (is_due(s, r, result)) {
			result = s->end != nullptr ? s->end(r, result)
						   : s->run(r);
		}
	}
}

void stages_run(struct request *r, const struct stage *list)
{
	stages_resume(r, stages_switch(r, list));
}

void stages_go_on(struct request *r, int)
{
	stages_resume(r, 0);
}

int stages_switch(struct request *r, const struct stage *list)
{
	r->stage = list;
	return 0;
}

int stages_go_back(struct request *r, stage_function to)
{
	while ((--r->stage)->run != to) {
	}
	return 0;
}

int stages_pause(struct request *r)
{
	r->stage--;
	request_pause(r, stages_resume);
	return STAGE_WAITS;
}

static void poll_run(struct work *work)
{
	stages_resume(CONTAINER_OF(work, struct request, work), 0);
}

int stages_poll(struct request *r,
		void (*submit)(struct workers *, struct work *))
{
	r->stage--;
	r->work.run = poll_run;
	submit(&r->mount->common.workers, &r->work);
	return STAGE_WAITS;
}

/* --- Common stages -------------------------------------------------------- */

int stage_barrier(struct request *r)
{
	request_barrier_for_inode(r, stages_resume);
	return STAGE_WAITS;
}

int stage_barrier_for_all(struct request *r)
{
	request_barrier(r, r->mount->config.reads, stages_resume);
	return STAGE_WAITS;
}

int stage_propose(struct request *r)
{
	request_propose(r, &r->op, stages_resume);
	return STAGE_WAITS;
}

int stage_invalidate_pages(struct request *r)
{
	request_invalidate_pages(r, stages_go_on);
	return STAGE_WAITS;
}

int stage_drop_pages(struct request *r)
{
	request_drop_pages(r, r->ino, r->result.attr.version, stages_resume);
	return STAGE_WAITS;
}
