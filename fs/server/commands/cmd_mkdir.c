/* SPDX-License-Identifier: Apache-2.0 */
/* The command mkdir. It follows the path from the root, and proposes one
 * operation for each directory that it makes. */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "fs/server/answer.h"
#include "fs/server/commands/table.h"

enum { MKDIR_MODE = 0755 };

struct walk {
	uint64_t dir;	  /* that the path has led to */
	const char *rest; /* of the path; it does not begin with a slash */
	bool has_made;	  /* that directory */
};

static struct bytes next_name(const struct walk *walk)
{
	return bytes_of(walk->rest, strcspn(walk->rest, "/"));
}

static void enter(struct walk *walk, uint64_t dir)
{
	walk->dir = dir;
	walk->rest += next_name(walk).size;
	walk->rest += strspn(walk->rest, "/");
}

static bool is_done(const struct walk *walk)
{
	return walk->rest[0] == '\0';
}

static bool is_at_last_name(struct walk walk)
{
	enter(&walk, 0);
	return is_done(&walk);
}

/* Enter the directories that exist. -ENOENT: the next name is missing. */
static int follow(struct kv_reader *r, struct walk *walk)
{
	while (!is_done(walk)) {
		struct fs_attr attr;
		int rc = fs_lookup(r, walk->dir, next_name(walk), &attr);

		if (rc != 0) {
			return rc;
		}
		if (!S_ISDIR(attr.mode)) {
			return is_at_last_name(*walk) ? -EEXIST
			       : S_ISLNK(attr.mode)   ? -ELOOP
						      : -ENOTDIR;
		}
		enter(walk, attr.ino);
	}
	return 0;
}

static enum call_progress on_made(struct command_call *call);

static enum call_progress make_next(struct command_call *call)
{
	bool makes_parents = call->request.makes_parents;
	struct walk *walk = call->state;
	struct fs_op op = {.kind = FS_OP_MKDIR,
			   .mode = MKDIR_MODE,
			   .uid = call->uid,
			   .gid = call->gid};
	uint64_t start = walk->dir;
	int rc = follow(kv_newest(call->kv), walk);

	if (call->scope != nullptr && walk->dir != start) {
		return answer_errno(
			call,
			ERESTART); /* the kernel has not judged that directory */
	}
	if (rc == 0) {
		return answer_errno(call, makes_parents ? 0 : EEXIST);
	}
	if (rc != -ENOENT || !(makes_parents || is_at_last_name(*walk))) {
		return answer_lookup(call, rc);
	}
	op.dir = walk->dir;
	op.name = next_name(walk);
	rc = walk->has_made
		     ? 0
		     : scope_require(call->scope, op.dir, VISITOR_WRITES);
	if (rc == 0) {
		rc = scope_prepare_creation(call->scope, &op);
	}
	return rc != 0 ? answer_errno(call, -rc)
		       : call_propose(call, &op, on_made);
}

/* With -p, a name that somebody else has made meanwhile is looked up again. */
static enum call_progress on_made(struct command_call *call)
{
	struct walk *walk = call->state;
	int error = call->result.error;

	if (call->status != 0 || !call->request.makes_parents ||
	    (error != 0 && error != EEXIST)) {
		return answer_result(call);
	}
	if (error == 0) {
		enter(walk, call->result.attr.ino);
		walk->has_made = true;
		call_renew_deadline(call);
	}
	return make_next(call);
}

static bool has_long_name(struct walk walk)
{
	while (!is_done(&walk) && next_name(&walk).size <= LIMIT_NAME_BYTES) {
		enter(&walk, 0);
	}
	return !is_done(&walk);
}

static enum call_progress start_mkdir(struct command_call *call)
{
	const char *path = call->request.path;
	struct walk *walk = call->state;
	struct fs_attr base;

	walk->dir = call->scope != nullptr ? call->scope->visitor->proofs[0].ino
					   : FS_ROOT;
	path += call->scope != nullptr ? call->scope->base.size : 0;
	walk->rest = path + strspn(path, "/");
	if (fs_getattr(kv_newest(call->kv), walk->dir, &base) == 0 &&
	    !S_ISDIR(base.mode)) {
		return answer_errno(
			call, EEXIST); /* the file is a mount of its own */
	}
	return has_long_name(*walk) ? answer_errno(call, ENAMETOOLONG)
				    : make_next(call);
}

const struct server_command server_mkdir = {
	.name = "mkdir",
	.barrier = CALL_CHANGE_BARRIER,
	.access = CALL_IN_SCOPE,
	.needs_path = true,
	.start = start_mkdir,
	.state_bytes = sizeof(struct walk),
};
