/* SPDX-License-Identifier: Apache-2.0 */
/* message.h - encodes and decodes requests and responses. Pure.
 *
 * The daemon and raftfsctl both use it. In each direction of a connection,
 * frames are numbered from 0. */
#ifndef FS_CONTROL_MESSAGE_H
#define FS_CONTROL_MESSAGE_H

#include "base/bytes.h"
#include "base/check.h"
#include "base/limits.h"

enum message_kind { MESSAGE_REQUEST = 1, MESSAGE_RESPONSE = 2 };

enum {
	MESSAGE_COMMAND_BYTES = 15,
	MESSAGE_REASON_BYTES = 511,
	MESSAGE_ARGS = 14,
	MESSAGE_ARG_BYTES = 255,
	MESSAGE_CHUNK_BYTES = 256 << 10, /* the content in one response */
	/* Size of a body: the largest data, and the other fields. */
	MESSAGE_REQUEST_BYTES = LIMIT_WRITE_BYTES + 2 * LIMIT_PATH_BYTES + 4096,
	MESSAGE_RESPONSE_BYTES = 2 * MESSAGE_CHUNK_BYTES + 1024,
};

static_assert((int)MESSAGE_REQUEST_BYTES <= (int)LIMIT_FRAME_BYTES,
	      "a request fits in a frame");

struct message_request {
	char command[MESSAGE_COMMAND_BYTES + 1];
	char path[LIMIT_PATH_BYTES];  /* no NUL within */
	char place[LIMIT_PATH_BYTES]; /* tunnel.h; the same */
	bool json;
	size_t arg_count;
	char args[MESSAGE_ARGS][MESSAGE_ARG_BYTES + 1];
	struct bytes data; /* borrowed; decoded: points into the body */
	/* The condition of set-if and rm-if: if_absent, or else if_version. */
	uint64_t if_version;
	bool if_absent;
	bool makes_parents; /* mkdir */
	bool keeps_letters; /* health (health.h) */
};

struct message_progress {
	bool is_present;
	uint64_t done;
	uint64_t total; /* 0: not known yet */
};

struct message_invitation {
	/* See base/invitation.h. It is empty if there is no invitation. */
	char word[MESSAGE_REASON_BYTES + 1];
	char remark[MESSAGE_REASON_BYTES + 1];
};

struct message_response {
	int error; /* a positive errno, or 0 */
	/* The reason of the error. Without an error: a warning for the user, or
	 * "". */
	char reason[MESSAGE_REASON_BYTES + 1];
	bool is_in_doubt; /* despite the error, the change may take effect */
	bool more;
	int exit_code; /* for raftfsctl, if there is no error; up to 255 */
	struct message_progress progress; /* may stand in place of data */
	struct message_invitation invitation;
	struct bytes data;
};

/* Append a whole frame. The caller has checked the limits. */
void message_encode_request(const struct message_request *request,
			    uint64_t number, struct buffer *out);
void message_encode_response(const struct message_response *response,
			     uint64_t number, struct buffer *out);

/* Decode the body of a frame. STATUS_MALFORMED: that fails, or a limit is
 * exceeded. */
[[nodiscard]] int message_decode_request(struct bytes body,
					 struct message_request *request);
[[nodiscard]] int message_decode_response(struct bytes body,
					  struct message_response *response);

#endif
