/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/control/message.h"

#include <string.h>

#include "base/frame.h"
#include "base/status.h"
#include "proto/codec.h"
#include "proto/control.pb.h"

/* Errors are errno values of this machine. The kernel reserves them up to
 * ERRNO_MAX. */
enum { ERRNO_MAX = 4095, EXIT_CODE_MAX = 255 };

static void encode(const pb_msgdesc_t *fields, const void *message,
		   enum message_kind kind, uint64_t number, struct buffer *out)
{
	size_t start = frame_begin(out);

	codec_encode(out, fields, message, LIMIT_FRAME_BYTES);
	frame_seal(out, start, (uint8_t)kind, number);
}

void message_encode_request(const struct message_request *request,
			    uint64_t number, struct buffer *out)
{
	control_Request m = control_Request_init_zero;
	struct bytes data = request->data;
	size_t path = strlen(request->path);

	CHECK(data.size <= LIMIT_WRITE_BYTES && path < LIMIT_PATH_BYTES);
	memcpy(m.command, request->command, sizeof request->command);
	memcpy(m.path.bytes, request->path, path);
	m.path.size = (pb_size_t)path;
	m.place.size = (pb_size_t)strlen(request->place);
	memcpy(m.place.bytes, request->place, m.place.size);
	m.json = request->json;
	m.if_version = request->if_version;
	m.if_absent = request->if_absent;
	m.makes_parents = request->makes_parents;
	m.keeps_letters = request->keeps_letters;
	CHECK(request->arg_count <= MESSAGE_ARGS);
	m.args_count = (pb_size_t)request->arg_count;
	memcpy(m.args, request->args, sizeof m.args);
	codec_give(&m.data, &data);
	encode(control_Request_fields, &m, MESSAGE_REQUEST, number, out);
}

void message_encode_response(const struct message_response *response,
			     uint64_t number, struct buffer *out)
{
	control_Response m = control_Response_init_zero;
	struct bytes data = response->data;

	CHECK(response->error >= 0 && response->error <= ERRNO_MAX);
	/* No frame is empty. */
	CHECK(!response->more || data.size > 0 ||
	      response->progress.is_present);
	m.error = (uint32_t)response->error;
	memcpy(m.reason, response->reason, sizeof response->reason);
	m.is_in_doubt = response->is_in_doubt;
	m.last = !response->more;
	CHECK(response->exit_code >= 0 && response->exit_code <= EXIT_CODE_MAX);
	m.exit_code = (uint32_t)response->exit_code;
	m.has_progress = response->progress.is_present;
	m.progress.done = response->progress.done;
	m.progress.total = response->progress.total;
	m.has_invitation = response->invitation.word[0] != '\0';
	memcpy(m.invitation.word, response->invitation.word,
	       sizeof m.invitation.word);
	memcpy(m.invitation.remark, response->invitation.remark,
	       sizeof m.invitation.remark);
	codec_give(&m.data, &data);
	encode(control_Response_fields, &m, MESSAGE_RESPONSE, number, out);
}

int message_decode_request(struct bytes body, struct message_request *request)
{
	control_Request m = control_Request_init_zero;
	pb_istream_t stream = pb_istream_from_buffer(body.data, body.size);
	struct codec_slice data;

	*request = (struct message_request){};
	codec_take(&m.data, &data, body);
	if (!pb_decode(&stream, control_Request_fields, &m) ||
	    m.path.size >= LIMIT_PATH_BYTES ||
	    memchr(m.path.bytes, '\0', m.path.size) ||
	    m.place.size >= LIMIT_PATH_BYTES ||
	    data.found.size > LIMIT_WRITE_BYTES) {
		return STATUS_MALFORMED;
	}
	request->data = data.found;
	memcpy(request->command, m.command, sizeof request->command);
	memcpy(request->path, m.path.bytes, m.path.size);
	memcpy(request->place, m.place.bytes, m.place.size);
	request->json = m.json;
	request->if_version = m.if_version;
	request->if_absent = m.if_absent;
	request->makes_parents = m.makes_parents;
	request->keeps_letters = m.keeps_letters;
	request->arg_count = m.args_count;
	memcpy(request->args, m.args, sizeof request->args);
	return 0;
}

int message_decode_response(struct bytes body,
			    struct message_response *response)
{
	control_Response m = control_Response_init_zero;
	pb_istream_t stream = pb_istream_from_buffer(body.data, body.size);
	struct codec_slice data;

	*response = (struct message_response){};
	codec_take(&m.data, &data, body);
	if (!pb_decode(&stream, control_Response_fields, &m) ||
	    m.error > ERRNO_MAX || m.exit_code > EXIT_CODE_MAX) {
		return STATUS_MALFORMED;
	}
	response->data = data.found;
	response->error = (int)m.error;
	memcpy(response->reason, m.reason, sizeof response->reason);
	response->is_in_doubt = m.is_in_doubt;
	memcpy(response->invitation.word, m.invitation.word,
	       sizeof m.invitation.word);
	memcpy(response->invitation.remark, m.invitation.remark,
	       sizeof m.invitation.remark);
	response->more = !m.last;
	response->exit_code = (int)m.exit_code;
	response->progress = (struct message_progress){
		m.has_progress, m.progress.done, m.progress.total};
	return 0;
}
