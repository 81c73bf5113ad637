/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: encoding appends a message to the buffer. A decoded long field
 * points into the body. A field of the wrong type is refused. */
#include <string.h>

#include "proto/codec.h"
#include "proto/kv.pb.h"
#include "tests/lib/unit.h"

static int decode(struct bytes body, kv_Command *m)
{
	pb_istream_t stream = pb_istream_from_buffer(body.data, body.size);

	return pb_decode(&stream, kv_Command_fields, m);
}

static void GIVEN_COMMAND(struct buffer *out, uint64_t session,
			  const char *operation)
{
	struct bytes bytes = bytes_of_text(operation);
	kv_Command m = kv_Command_init_zero;

	m.session = session;
	codec_give(&m.operation, &bytes);
	codec_encode(out, kv_Command_fields, &m, 64);
}

TEST(a_message_is_appended)
{
	struct buffer out = {};
	kv_Command m = kv_Command_init_zero;

	buffer_append(&out, "head", 4);
	GIVEN_COMMAND(&out, 7, "x");

	assert_memory_equal(out.data, "head", 4);
	assert_true(decode(bytes_of(out.data + 4, out.size - 4), &m));
	assert_int_equal(m.session, 7);
	buffer_deinit(&out);
}

TEST(a_long_field_is_found_where_it_lies)
{
	struct buffer out = {};
	struct codec_slice slice;
	kv_Command m = kv_Command_init_zero;

	GIVEN_COMMAND(&out, 7, "operation");
	codec_take(&m.operation, &slice, buffer_bytes(&out));
	assert_true(decode(buffer_bytes(&out), &m));

	assert_int_equal(slice.seen, 1);
	assert_true(bytes_equal(slice.found, bytes_of_text("operation")));
	assert_true(bytes_within(slice.found, buffer_bytes(&out)));
	buffer_deinit(&out);
}

TEST(an_empty_field_is_left_out)
{
	struct buffer out = {};
	struct codec_slice slice;
	kv_Command m = kv_Command_init_zero;

	GIVEN_COMMAND(&out, 7, "");
	codec_take(&m.operation, &slice, buffer_bytes(&out));
	assert_true(decode(buffer_bytes(&out), &m));

	assert_int_equal(slice.seen, 0);
	assert_int_equal(slice.found.size, 0);
	buffer_deinit(&out);
}

/* The caller also learns how often the field occurred. */
TEST(the_last_of_several_counts)
{
	struct buffer out = {};
	struct codec_slice slice;
	kv_Command m = kv_Command_init_zero;

	GIVEN_COMMAND(&out, 7, "first");
	GIVEN_COMMAND(&out, 8, "second");
	codec_take(&m.operation, &slice, buffer_bytes(&out));
	assert_true(decode(buffer_bytes(&out), &m));

	assert_int_equal(slice.seen, 2);
	assert_true(bytes_equal(slice.found, bytes_of_text("second")));
	buffer_deinit(&out);
}

/* nanopb hands such a field over in a copy that does not outlive the call. */
TEST(a_field_of_a_wrong_type_is_refused)
{
	static const uint8_t body[] = {
		kv_Command_operation_tag << 3 | PB_WT_VARINT, 5};
	struct codec_slice slice;
	kv_Command m = kv_Command_init_zero;

	codec_take(&m.operation, &slice, bytes_of(body, sizeof body));
	assert_false(decode(bytes_of(body, sizeof body), &m));
}

TEST(what_ends_within_the_field_is_refused)
{
	struct buffer out = {};
	struct codec_slice slice;
	kv_Command m = kv_Command_init_zero;

	GIVEN_COMMAND(&out, 7, "operation");
	out.size--;
	codec_take(&m.operation, &slice, buffer_bytes(&out));
	assert_false(decode(buffer_bytes(&out), &m));
	buffer_deinit(&out);
}
