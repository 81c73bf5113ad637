/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a permit is valid only for a moment, only real tokens are reserved, and
 * no draft stays counted after its end. */
#include <errno.h>
#include <stddef.h>
#include <string.h>

#include "fs/mount/handle/drafts.h"
#include "fs/status/local/holdings.h"
#include "tests/lib/unit.h"

static const struct draft_caller caller = {.handle = 7, .uid = 1000};

static int setup(void **state)
{
	*state = drafts_new();
	return 0;
}

static int teardown(void **state)
{
	drafts_free(*state);
	assert_int_equal(holding_use(HOLDING_DRAFT_BYTES).total, 0);
	return 0;
}

static void begin(struct drafts *d, char token[RAFTFS_TOKEN_BYTES])
{
	assert_int_equal(drafts_add(d, caller, 0, bytes_of_text("abc"), token),
			 0);
}

static int use_permit_at(struct drafts *d, uint64_t now_ms)
{
	struct draft_permit permit = {.dir = 5, .uid = 1000, .given_ms = 10000};
	char token[RAFTFS_TOKEN_BYTES];
	struct buffer content = {};
	int error;

	begin(d, token);
	assert_int_equal(drafts_permit(d, token, &permit), 0);
	error = drafts_take_permitted(d, caller, 3, now_ms, &content, &permit);
	assert_string_equal(buffer_text(&content), error == 0 ? "abc" : "");
	buffer_deinit(&content);
	return error;
}

#define FIXTURE_TEST(name) TEST_WITH(name, setup, teardown)

FIXTURE_TEST(a_permit_expires)
{
	assert_int_equal(use_permit_at(*state, 12000), 0);
	assert_int_equal(use_permit_at(*state, 12001), ENODATA);
}

FIXTURE_TEST(a_new_draft_has_a_new_token)
{
	struct draft_permit permit = {.dir = 5, .uid = 1000};
	char first[RAFTFS_TOKEN_BYTES], second[RAFTFS_TOKEN_BYTES];

	begin(*state, first);
	begin(*state, second);
	assert_int_equal(drafts_permit(*state, first, &permit), ENODATA);
	assert_int_equal(drafts_permit(*state, second, &permit), 0);
}

FIXTURE_TEST(similar_names_are_no_tokens)
{
	char token[RAFTFS_TOKEN_BYTES];

	begin(*state, token);
	assert_true(drafts_is_token(token));
	token[62] = 'x';
	assert_false(drafts_is_token(token));
	token[61] = '\0';
	assert_false(drafts_is_token(token));
	assert_false(drafts_is_token(".raftfs-draft-"));
	assert_false(drafts_is_token(""));
}

FIXTURE_TEST(an_empty_draft_counts_too)
{
	char token[RAFTFS_TOKEN_BYTES];

	assert_int_equal(drafts_add(*state, caller, 0, bytes_of("", 0), token),
			 0);
	assert_true(holding_use(HOLDING_DRAFT_BYTES).total > 0);
	assert_int_equal(drafts_add(*state, caller, 1, bytes_of("", 0), token),
			 ENODATA);
	assert_int_equal(holding_use(HOLDING_DRAFT_BYTES).total, 0);
}
