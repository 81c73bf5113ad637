/* SPDX-License-Identifier: Apache-2.0 */
/* The command apply (copy_call.h), whose steps arrive in batches (fs/control/copy_step.h).
 *
 * raftfsctl reads its directory again for each pass. A batch that differs from that of the first
 * pass ends the command, so the tree only ever gets a state that the directory has had. Only
 * the first pass is checked against the caller's rights, so the hash must resist collisions. */
#include <errno.h>
#include <openssl/sha.h>
#include <string.h>

#include "fs/server/answer.h"
#include "fs/server/commands/table.h"
#include "fs/server/copy/copy_call.h"
#include "fs/server/outage_guard.h"
#include "fs/status/owners/host_names.h"

struct apply_state {
	struct copy_call copy;
	struct bytes batch;   /* the rest of it, in the request */
	struct buffer hashes; /* of the batches of the first pass */
	size_t pos;	      /* in hashes */
	bool has_first_pass;  /* it is complete */
	/* For the owners of the files (fs/mount/owners/foreign_owners.h, FO1). */
	struct host_names host;
	struct fs_owners record;
	struct buffer conflict;
	int claim_rc;
};

static enum call_progress on_batch(struct command_call *call)
{
	struct apply_state *s = call->state;
	struct bytes batch = call->request.data;
	uint8_t hash[SHA256_DIGEST_LENGTH];

	CHECK(SHA256(batch.data, batch.size, hash) != nullptr);
	if (!s->has_first_pass) {
		buffer_append(&s->hashes, hash, sizeof hash);
	} else if (s->pos == s->hashes.size ||
		   memcmp(s->hashes.data + s->pos, hash, sizeof hash) != 0) {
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

static void claim(void *context, fs_owner_id id)
{
	struct apply_state *s = context;

	if (s->claim_rc == 0) {
		s->claim_rc = host_names_claim(&s->host, &s->record, id,
					       &s->copy.claims, &s->conflict);
	}
}

static bool claim_owners(struct command_call *call,
			 const struct copy_step *step)
{
	struct apply_state *s = call->state;

	if (step->kind == COPY_XATTR &&
	    strncmp(step->name, "system.", strlen("system.")) == 0) {
		fs_owners_of_acl(step->data, claim, s);
	}
	claim(s, step->uid);
	claim(s, step->gid | FS_OWNER_GROUP);
	if (s->claim_rc != 0) {
		answer_refuse(call, -s->claim_rc, "%s",
			      buffer_text(&s->conflict));
	}
	return s->claim_rc == 0;
}

/* A caller in a user namespace names the owners by the numbers that they have there. */
static bool map_owners(const struct visitor *v, struct copy_step *step)
{
	if (step->kind == COPY_XATTR) {
		return strncmp(step->name, "system.", strlen("system.")) != 0;
	}
	return (step->kind != COPY_BEGIN && step->kind != COPY_MAKE) ||
	       (proc_map_id_out(v->process, "uid_map", &step->uid) &&
		proc_map_id_out(v->process, "gid_map", &step->gid));
}

static bool take_from_batch(struct command_call *call, struct copy_step *step)
{
	const struct visitor *v =
		call->scope != nullptr ? call->scope->visitor : nullptr;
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
	if (v != nullptr && v->process != 0 && !v->maps_all_ids &&
	    !map_owners(v, step)) {
		answer_refuse(call, EOVERFLOW,
			      "ACLs and unmapped owners cannot be copied from "
			      "a user namespace");
		return false;
	}
	return (v != nullptr && v->is_guest) || claim_owners(call, step);
}

static bool is_dry_run(const struct command_call *call)
{
	for (size_t i = 0; i < call->request.arg_count; i++) {
		if (strcmp(call->request.args[i], COPY_DRY_RUN) == 0) {
			return true;
		}
	}
	return false;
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
	rc = fs_owners_get(kv_newest(call->kv), &s->record);
	if (rc != 0) {
		return answer_errno(call, -rc);
	}
	(void)host_names_refresh(&s->host);
	s->copy.source = &source;
	return is_dry_run(call)
		       ? copy_call_start(call)
		       : outage_guard_change(call, false, copy_call_start);
}

static void deinit_apply(struct command_call *call)
{
	struct apply_state *s = call->state;

	copy_call_deinit(call);
	buffer_deinit(&s->hashes);
	host_names_deinit(&s->host);
	fs_owners_deinit(&s->record);
	buffer_deinit(&s->conflict);
}

const struct server_command server_apply = {
	.name = COPY_APPLY_COMMAND,
	.barrier = CALL_CHANGE_BARRIER,
	.access = CALL_IN_SCOPE,
	.needs_path = true,
	.start = start_apply,
	.state_bytes = sizeof(struct apply_state),
	.deinit = deinit_apply,
};
