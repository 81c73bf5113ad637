/* SPDX-License-Identifier: Apache-2.0 */
/* The command apply (copy_call.h), whose steps arrive in batches (fs/control/copy_step.h).
 *
 * raftfsctl reads its directory again for each pass. A batch that differs from that of the first
 * pass ends the command, so the tree only ever gets a state that the directory has had. */
#include <errno.h>
#include <string.h>
#include <xxhash.h>

#include "fs/server/answer.h"
#include "fs/server/commands/table.h"
#include "fs/server/copy/copy_call.h"

struct apply_state {
	struct copy_call copy;
	struct bytes batch;   /* the rest of it, in the request */
	struct buffer hashes; /* of the batches of the first pass */
	size_t pos;	      /* in hashes */
	bool has_first_pass;  /* it is complete */
};

static enum call_progress on_batch(struct command_call *call)
{
	struct apply_state *s = call->state;
	struct bytes batch = call->request.data;
	XXH128_hash_t hash = XXH3_128bits(batch.data, batch.size);

	if (!s->has_first_pass) {
		buffer_append(&s->hashes, &hash, sizeof hash);
	} else if (s->pos == s->hashes.size ||
		   memcmp(s->hashes.data + s->pos, &hash, sizeof hash) != 0) {
		return copy_report_error(call, ENOTUNIQ, "");
	}
	s->pos += sizeof hash;
	s->batch = batch;
	return batch.size > 0 ? copy_call_continue(call)
			      : copy_report_error(call, EINVAL, "");
}

static enum call_progress rewind_batches(struct command_call *call)
{
	struct apply_state *s = call->state;

	if (s->hashes.size == 0) {
		return on_batch(call);
	}
	s->has_first_pass = true;
	s->pos = 0;
	call->response.exit_code = COPY_WANTS_PASS;
	return answer_and_listen(call, on_batch);
}

static bool take_from_batch(struct command_call *call, struct copy_step *step)
{
	struct apply_state *s = call->state;

	if (s->batch.size == 0) {
		call->response.exit_code = COPY_WANTS_BATCH;
		answer_and_listen(call, on_batch);
		return false;
	}
	if (copy_step_decode(&s->batch, step) != 0) {
		copy_report_error(call, EINVAL, "");
		return false;
	}
	return true;
}

/* raftfsctl leaves dots in the path only if they lead nowhere. */
static enum call_progress start_apply(struct command_call *call)
{
	static const struct copy_source source = {rewind_batches,
						  take_from_batch};
	struct apply_state *s = call->state;
	struct fs_attr attr;
	int rc;

	if (!answer_unless_root(call)) {
		return CALL_ANSWERS;
	}
	if (!copy_call_add_path(call->request.path, &s->copy.path)) {
		rc = fs_resolve(kv_newest(call->kv), call->request.path, &attr);
		return copy_report_error(call, rc != 0 ? -rc : EINVAL, "");
	}
	s->copy.source = &source;
	return copy_call_start(call);
}

static void deinit_apply(struct command_call *call)
{
	struct apply_state *s = call->state;

	copy_call_deinit(call);
	buffer_deinit(&s->hashes);
}

const struct server_command server_apply = {
	.name = COPY_APPLY_COMMAND,
	.barrier = CALL_CHANGE_BARRIER,
	.needs_path = true,
	.start = start_apply,
	.state_bytes = sizeof(struct apply_state),
	.deinit = deinit_apply,
};
