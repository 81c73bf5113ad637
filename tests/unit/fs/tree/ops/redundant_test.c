/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: an operation counts as redundant only if applying it succeeds and changes
 * nothing but the ctime. */
#include <stddef.h>
#include <stdint.h>

#include <linux/posix_acl.h>

#include "fs/tree/ops/redundant.h"
#include "raft/core/random.h"
#include "tests/lib/unit.h"
#include "tests/unit/fs/tree/tree_fixture.h"

static const char *const names[] = {FS_ACL_ACCESS, FS_ACL_DEFAULT,
				    FS_CAPABILITY};
static uint64_t seed = 1;

#define ANY_OF(array) ((array)[random_next(&seed) % COUNT_OF(array)])
#define ENTRY(tag, permissions) (tag), 0, (permissions), 0, 255, 255, 255, 255

static struct bytes any_acl(void)
{
	static const uint8_t plain[] = {2,
					0,
					0,
					0,
					ENTRY(ACL_USER_OBJ, 6),
					ENTRY(ACL_GROUP_OBJ, 4),
					ENTRY(ACL_OTHER, 4)};
	static const uint8_t extended[] = {2,
					   0,
					   0,
					   0,
					   ENTRY(ACL_USER_OBJ, 6),
					   ENTRY(ACL_GROUP_OBJ, 0),
					   ENTRY(ACL_MASK, 4),
					   ENTRY(ACL_OTHER, 4)};
	const struct bytes acls[] = {bytes_of(plain, sizeof plain),
				     bytes_of(extended, sizeof extended),
				     bytes_of(plain, 12)};

	return ANY_OF(acls);
}

static struct fs_op any_op(uint64_t ino)
{
	static const enum fs_op_kind kinds[] = {FS_OP_SETATTR, FS_OP_SETXATTR,
						FS_OP_REMOVEXATTR};
	static const uint32_t fields[] = {FS_SET_MODE, FS_SET_UID, FS_SET_GID,
					  FS_SET_MODE | FS_SET_UID,
					  FS_SET_MODE | FS_SET_MTIME_NOW};
	static const uint32_t modes[] = {0644, 02644, 0755, 02755, 04755};
	static const uint32_t flags[] = {0, 0, FS_KILLPRIV, FS_EXCL,
					 FS_MUST_EXIST};
	static const uint32_t ids[] = {0, 7};
	struct fs_op op = {.kind = ANY_OF(kinds), .ino = ino};

	if (op.kind == FS_OP_SETATTR) {
		op.valid = ANY_OF(fields);
		op.mode = ANY_OF(modes);
		op.uid = op.gid = ANY_OF(ids);
		op.flags = FS_KILLPRIV;
		return op;
	}
	op.name = bytes_of_text(ANY_OF(names));
	if (op.kind == FS_OP_SETXATTR) {
		op.data = any_acl();
		op.flags = ANY_OF(flags);
	}
	return op;
}

static void describe(struct tree_fixture *k, uint64_t ino, struct buffer *out)
{
	struct fs_attr attr = fixture_attr(k, ino);

	buffer_reset(out);
	buffer_printf(out, "%o %u:%u %lld", attr.mode, attr.uid, attr.gid,
		      (long long)attr.mtime_ns);
	for (size_t i = 0; i < COUNT_OF(names); i++) {
		struct buffer value = {};

		buffer_printf(out, " %s %d ", names[i],
			      fs_getxattr(fixture_reader(k), ino,
					  bytes_of_text(names[i]), &value));
		for (size_t pos = 0; pos < value.size; pos++) {
			buffer_printf(out, "%02x", value.data[pos]);
		}
		buffer_deinit(&value);
	}
}

TREE_TEST(applying_a_redundant_operation_changes_nothing)
{
	struct tree_fixture *k = *state;
	const uint64_t inos[] = {GIVEN_FILE(k, FS_ROOT, "f"),
				 GIVEN_DIR(k, FS_ROOT, "d")};
	struct buffer before = {};
	struct buffer after = {};
	unsigned count = 0;

	k->level = FS_LEVEL_POSIX;
	for (int i = 0; i < 20000; i++) {
		struct fs_op op = any_op(ANY_OF(inos));
		struct fs_attr attr;
		bool is_redundant =
			fs_op_is_redundant(fixture_reader(k), &op, &attr);
		int error;

		describe(k, op.ino, &before);
		error = fixture_apply(k, &op);
		if (is_redundant) {
			describe(k, op.ino, &after);
			assert_int_equal(error, 0);
			assert_string_equal(buffer_text(&before),
					    buffer_text(&after));
			count++;
		}
	}
	assert_true(count > 500);
	buffer_deinit(&before);
	buffer_deinit(&after);
}
