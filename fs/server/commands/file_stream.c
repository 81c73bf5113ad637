/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/server/commands/file_stream.h"

#include <errno.h>

#include "fs/server/answer.h"

/* Return the size of the hole at the offset. If the seek fails, the read decides. */
static uint64_t measure_hole(const struct file_stream *stream)
{
	uint64_t end = stream->offset;
	int rc = fs_seek(stream->r, stream->attr.ino, FS_SEEK_DATA, &end);

	if (rc == -ENXIO) {
		return stream->attr.size - stream->offset;
	}
	return rc == 0 ? end - stream->offset : 0;
}

enum call_progress file_stream_send(struct command_call *call,
				    struct file_stream *stream, call_step again)
{
	bool has_more;
	int rc;

	if (call->request.skips_holes) {
		call->response.hole_bytes = measure_hole(stream);
		stream->offset += call->response.hole_bytes;
	}
	rc = fs_read(stream->r, stream->attr.ino, stream->offset,
		     MESSAGE_CHUNK_BYTES, &call->out, nullptr);
	if (rc != 0) {
		return answer_errno(call, -rc);
	}
	stream->offset += call->out.size;
	has_more = call->out.size > 0 && stream->offset < stream->attr.size;
	return answer_part(call, has_more ? again : nullptr);
}
