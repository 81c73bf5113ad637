/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a generated file does not change while it is in use. Unused files
 * take a bounded amount of memory. */
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include "fs/mount/handle/generated_file.h"
#include "fs/status/local/holdings.h"
#include "tests/lib/unit.h"

/* In the place of libc's, as on some kernels for arm64. */
int getpagesize(void)
{
	return 65536;
}

static struct generated_file *GIVEN_FILE(struct generated_files *t,
					 uint64_t node, const char *messages)
{
	struct buffer content = {};
	struct generated_file *text;

	buffer_printf(&content, "%s", messages);
	text = generated_files_add(t, node, &content);
	/* generated_files_add() owns the content now. */
	assert_null(content.data);
	return text;
}

TEST(a_node_keeps_its_content)
{
	struct generated_files t;
	struct generated_file *old;

	generated_files_init(&t, nullptr);
	old = GIVEN_FILE(&t, 7, "old");
	generated_files_unuse(&t, GIVEN_FILE(&t, 8, "new"));

	assert_ptr_equal(generated_files_use(&t, 7, 0), old);
	assert_int_equal(old->content.size, 3);
	assert_null(generated_files_use(&t, 9, 0));
	generated_files_deinit(&t);
}

TEST(one_that_is_too_old_is_not_used)
{
	struct generated_files t;
	struct generated_file *text;

	generated_files_init(&t, nullptr);
	text = GIVEN_FILE(&t, 7, "old");

	assert_non_null(generated_files_use(&t, 7, text->made_ns));
	assert_null(generated_files_use(&t, 7, text->made_ns + 1));
	generated_files_deinit(&t);
}

TEST(the_unused_are_bounded_and_the_used_stay)
{
	struct generated_files t;
	struct generated_file *used;

	generated_files_init(&t, nullptr);
	used = GIVEN_FILE(&t, 1, "used");
	for (uint64_t node = 2; node < 2 + GENERATED_FILES_IDLE + 1; node++) {
		generated_files_unuse(&t, GIVEN_FILE(&t, node, "idle"));
	}

	assert_ptr_equal(generated_files_use(&t, 1, 0), used);
	assert_null(generated_files_use(&t, 2, 0));
	assert_non_null(generated_files_use(&t, 3, 0));
	assert_int_equal(t.idle, GENERATED_FILES_IDLE - 1);
	generated_files_deinit(&t);
}

TEST(an_open_file_counts_as_a_page_of_any_size)
{
	struct generated_files t;

	holding_set_limits(HOLDING_STATUS_BYTES,
			   (struct holding_limits){.max = 1 << 20});
	generated_files_init(&t, nullptr);
	assert_true(generated_files_open(&t, GIVEN_FILE(&t, 7, "n1"), 1, 0));
	assert_int_equal(holding_use(HOLDING_STATUS_BYTES).total, 65536);
	generated_files_close(&t, 1);
	generated_files_deinit(&t);
}
