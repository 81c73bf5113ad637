/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/append/gathered_call.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "fs/mount/kernel/caller_memory.h"

/* The kernel shortens a call to RLIMIT_FSIZE. prlimit(2) would need another capability. */
static bool is_within_limit(const struct request *r, size_t size)
{
	static const char name[] = "Max file size";
	char text[512];
	const char *row;
	char *end;
	uint64_t limit;

	if (!proc_read(fuse_req_ctx(r->req)->pid, "limits", text,
		       sizeof text)) {
		return false;
	}
	row = strstr(text, name);
	if (row == nullptr) {
		return false;
	}
	row += strlen(name);
	limit = strtoull(row, &end, 10);
	return end == row /* unlimited */ || r->offset + size <= limit;
}

/* A call may repeat its bytes. If an earlier piece was not examined, r may be such a repetition. */
static bool is_first(const struct request *r, struct bytes call)
{
	return !r->write.may_be_later ||
	       memmem(call.data + 1, call.size - 1, r->op.data.data, r->size) ==
		       nullptr;
}

static ssize_t take(struct request *r, struct caller_memory *c,
		    struct buffer *call)
{
	const struct caller_buffers *b;
	size_t size;

	if (caller_memory_find(c, &b) != 0 || !b->is_write ||
	    b->size < r->size) {
		return -1;
	}
	if (b->size == r->size) {
		return 0;
	}
	size = b->size <= LIMIT_WRITE_BYTES ? b->size : r->size;
	if (caller_memory_load(c, 0, buffer_reserve(call, size), size) !=
		    (ssize_t)size ||
	    memcmp(call->data, r->op.data.data, r->size) != 0) {
		return -1;
	}
	buffer_grow(call, size);
	if (!is_first(r, buffer_bytes(call)) || !is_within_limit(r, b->size)) {
		return -1;
	}
	if (r->write.may_gather) {
		buffer_reset(&r->text);
		buffer_append_bytes(&r->text, buffer_bytes(call));
		r->op.data = buffer_bytes(&r->text);
	}
	return (ssize_t)(MIN(b->size, INT32_MAX) - r->size);
}

static void visit(void *context, struct caller_memory *c)
{
	struct request *r = context;
	struct buffer call = {};

	r->write.found_bytes = take(r, c, &call);
	buffer_deinit(&call);
	stages_resume(r, 0);
}

int gathered_call_take(struct request *r)
{
	const struct fuse_ctx *caller = fuse_req_ctx(r->req);

	if (!r->write.searches_call) {
		return 0;
	}
	caller_memory_visit((struct caller_visit){caller->pid, caller->uid,
						  &r->mount->common.stopping,
						  visit, r});
	return STAGE_WAITS;
}
