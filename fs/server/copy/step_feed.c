/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/copy/step_feed.h"

#include <string.h>
#include <sys/stat.h>

#include "fs/server/answer.h"
#include "fs/server/proposal_set.h"

enum call_progress step_feed_stage(struct command_call *call,
				   const struct step_feed *f,
				   uint64_t limited_dir, call_step next)
{
	struct fs_op op = {.kind = FS_OP_STAGE,
			   .flags = f->queue.flags |
				    (limited_dir != 0 ? FS_QUOTA : 0),
			   .dir = limited_dir,
			   .allowance = f->queue.allowance,
			   .mode = S_IRWXU};

	call_renew_deadline(call);
	return call_propose(call, &op, next);
}

uint64_t step_feed_staged(struct command_call *call, struct step_feed *f)
{
	uint64_t staging = call->result.attr.ino;

	f->status = call->status;
	f->error = f->status == 0 ? call->result.error : 0;
	if (f->status != 0 || f->error != 0) {
		return 0;
	}
	if (f->stagings.size == 0) {
		step_queue_begin(&f->queue, staging);
	}
	buffer_append(&f->stagings, &staging, sizeof staging);
	kv_ref(call->kv, staging);
	return staging;
}

static bool collect_answers(struct command_call *call, struct step_feed *f)
{
	struct proposal_answer answer;

	while (proposal_set_take(call, &answer)) {
		f->status = answer.status;
		if (f->status == 0) {
			f->error = -step_queue_applied(&f->queue, answer.tag,
						       &answer.result);
		}
		if (f->status != 0 || f->error != 0) {
			step_queue_blame(&f->queue, answer.tag, &f->blamed);
			return false;
		}
	}
	return true;
}

bool step_feed_advance(struct command_call *call, struct step_feed *f)
{
	struct fs_op op;
	uint64_t number;

	if (!collect_answers(call, f)) {
		return false;
	}
	while (step_queue_peek(&f->queue, &op, &number) &&
	       proposal_set_has_room(call, op.data.size)) {
		step_queue_proposed(&f->queue, number);
		proposal_set_add(call, &op, number);
	}
	return true;
}

bool step_feed_has_room(const struct step_feed *f)
{
	return step_queue_count(&f->queue) <
		       proposal_set_share(STEP_QUEUE_COUNT_MAX) &&
	       f->queue.data_bytes < proposal_set_share(STEP_QUEUE_BYTES_MAX);
}

/* Nobody can see the effect of such a proposal, so the user is not told that it may still
 * take effect. */
enum call_progress step_feed_refuse_status(struct command_call *call,
					   const struct step_feed *f)
{
	return answer_status(call, f->status == STATUS_UNKNOWN
					   ? STATUS_TIMED_OUT
					   : f->status);
}

static void ignore_result(void *, int, struct bytes)
{
}

static void discard(struct command_call *call, const struct step_feed *f,
		    uint64_t staging)
{
	struct fs_op op = {.kind = FS_OP_DISCARD,
			   .flags = f->queue.flags,
			   .staging_dir = staging};
	CLEANUP(buffer_deinit) struct buffer encoded = {};

	fs_op_encode(&op, &encoded);
	call_renew_deadline(call);
	(void)kv_propose(call->kv, buffer_bytes(&encoded), call->deadline_ms,
			 ignore_result, nullptr);
}

void step_feed_deinit(struct command_call *call, struct step_feed *f)
{
	uint64_t staging;

	for (size_t pos = 0; pos < f->stagings.size; pos += sizeof staging) {
		memcpy(&staging, f->stagings.data + pos, sizeof staging);
		if (!f->is_used) {
			discard(call, f, staging);
		}
		kv_unref(call->kv, staging);
	}
	step_queue_deinit(&f->queue);
	buffer_deinit(&f->stagings);
	buffer_deinit(&f->blamed);
	*f = (struct step_feed){};
}
