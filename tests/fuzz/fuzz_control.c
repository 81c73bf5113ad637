/* SPDX-License-Identifier: Apache-2.0 */
/* fuzz_control.c - any message on the control socket is either refused, or is
 * within all bounds and survives encoding and decoding. The parsers of the
 * arguments accept only what is within their bounds.
 *
 * The first byte is even for a request and odd for a response. The rest is the
 * body. */
#include <string.h>

#include "base/frame.h"
#include "fs/control/copy_step.h"
#include "fs/control/limit_args.h"
#include "fs/control/member_args.h"
#include "fs/control/message.h"
#include "fs/control/trace_args.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The body of the one frame in b. */
static struct bytes body_of(const struct buffer *b)
{
	struct frame frame;
	size_t used;

	CHECK(frame_parse(buffer_bytes(b), 0, &frame, &used) == 0);
	CHECK(used == b->size);
	return frame.body;
}

static void fuzz_args(const struct message_request *request)
{
	struct buffer problem = {};
	struct member_change change;
	struct fs_capacity wanted;
	struct bytes batch = request->data;
	struct copy_step step;
	uint32_t seconds;

	if (member_args_parse(request, &change) == nullptr) {
		CHECK(change.kind != MEMBER_REPLACE ||
		      (change.old && change.name && change.address));
	}
	if (limit_args_parse(request, &wanted, &problem) == 0) {
		CHECK(wanted.bytes <= LIMIT_TOTAL_BYTES_MAX);
	}
	if (trace_args_parse(request, &seconds, &problem) == 0) {
		CHECK(seconds >= 1 && seconds <= LIMIT_TRACE_S);
	}
	while (copy_step_decode(&batch, &step) == 0) {
		CHECK(step.depth <= LIMIT_REPLACE_DEPTH);
	}
	buffer_deinit(&problem);
}

static void fuzz_request(struct bytes body)
{
	static struct message_request first, again;
	struct buffer b = {};

	if (message_decode_request(body, &first) != 0) {
		return;
	}
	CHECK(strlen(first.command) <= MESSAGE_COMMAND_BYTES);
	CHECK(strlen(first.path) < LIMIT_PATH_BYTES);
	fuzz_args(&first);
	if (first.command[0] == '\0') {
		return; /* never sent: no frame is empty */
	}
	message_encode_request(&first, 0, &b);
	CHECK(message_decode_request(body_of(&b), &again) == 0);
	CHECK(strcmp(first.command, again.command) == 0);
	CHECK(strcmp(first.path, again.path) == 0);
	CHECK(first.json == again.json && bytes_equal(first.data, again.data));
	buffer_deinit(&b);
}

static void fuzz_response(struct bytes body)
{
	static struct message_response first, again;
	struct buffer b = {};

	if (message_decode_response(body, &first) != 0) {
		return;
	}
	CHECK(strlen(first.reason) <= MESSAGE_REASON_BYTES);
	if (first.more && first.data.size == 0) {
		return; /* never sent either */
	}
	message_encode_response(&first, 0, &b);
	CHECK(message_decode_response(body_of(&b), &again) == 0);
	CHECK(first.error == again.error && first.more == again.more);
	CHECK(strcmp(first.reason, again.reason) == 0);
	CHECK(bytes_equal(first.data, again.data));
	buffer_deinit(&b);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	if (size < 1) {
		return 0;
	}
	if (data[0] % 2 == 0) {
		fuzz_request(bytes_of(data + 1, size - 1));
	} else {
		fuzz_response(bytes_of(data + 1, size - 1));
	}
	return 0;
}
