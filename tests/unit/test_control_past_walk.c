/* SPDX-License-Identifier: Apache-2.0 */
/* A restore links a large file unless its content or its rights have changed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fs/control/past_walk.h"
#include "tests/lib/treekit.h"

static struct treekit kit;
static struct treekit *const k = &kit;

static void set_attribute(uint64_t ino, const char *name, const char *value)
{
	struct fs_op op = {.kind = FS_OP_SETXATTR,
			   .ino = ino,
			   .name = bytes_of_text(name),
			   .data = bytes_of_text(value)};

	assert_int_equal(treekit_apply(k, &op), 0);
}

static bool is_linked(const char *path, uint64_t moment)
{
	struct copy_step step;
	struct past_walk *w;
	struct fs_past past;

	assert_int_equal(fs_past_init(&past, treekit_reader(k), moment), 0);
	w = past_walk_new(&past, path);
	assert_int_equal(past_walk_next(w, &step), 0);
	past_walk_free(w);
	return step.linked != 0;
}

static void a_new_ctime_alone_causes_no_copy(void **state)
{
	struct fs_moments moments;
	uint64_t ino;

	(void)state;
	treekit_open(k);
	k->level = FS_LEVEL_HISTORY;
	ino = GIVEN_FILE(k, FS_ROOT, "sparse");
	assert_int_equal(kit_truncate(k, ino, 1ULL << 40), 0);
	set_attribute(ino, "user.a", "old");
	assert_int_equal(fs_moments(treekit_reader(k), &moments), 0);
	k->time_ns += 60 * 1000000000ULL;

	/* An earlier restore does this. */
	assert_int_equal(kit_link(k, ino, FS_ROOT, "other"), 0);
	assert_true(is_linked("/sparse", moments.present));
	set_attribute(ino, "user.a", "new");
	assert_false(is_linked("/sparse", moments.present));
	treekit_close(k);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_new_ctime_alone_causes_no_copy),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
