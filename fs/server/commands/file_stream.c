/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/commands/file_stream.h"

#include "fs/server/answer.h"

enum call_progress file_stream_send(struct command_call *call,
				    struct file_stream *stream, call_step again)
{
	bool has_more;
	int rc = fs_read(stream->r, stream->attr.ino, stream->offset,
			 MESSAGE_CHUNK_BYTES, &call->out, nullptr);

	if (rc != 0) {
		return answer_errno(call, -rc);
	}
	stream->offset += call->out.size;
	has_more = call->out.size > 0 && stream->offset < stream->attr.size;
	return answer_part(call, has_more ? again : nullptr);
}
