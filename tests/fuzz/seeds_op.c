/* SPDX-License-Identifier: Apache-2.0 */
/* seeds_op.c - write an input for fuzz_op that sets, inherits and removes
 * extended attributes, patches and closes a file, and reclaims a lock; and one that
 * fills and replaces a limited directory. Others edit, tag and report reloads. The fuzzer
 * would hardly find a valid ACL, patch, lock or list of edits by itself. */
#include <stdio.h>

#include "fs/tree/journal/reloads.h"
#include "fs/tree/lock/lock.h"
#include "fs/tree/ops/edits.h"
#include "fs/tree/tags/tag_record.h"
#include "fs/tree/tree.h"
#include "tests/unit/fs/tree/acl_bytes.h"

static void write_entry(FILE *file, const struct fs_op *op)
{
	struct buffer entry = {};
	uint8_t size[2];

	fs_op_encode(op, &entry);
	put_le16(size, (uint16_t)entry.size);
	CHECK(fwrite(size, sizeof size, 1, file) == 1);
	CHECK(fwrite(entry.data, entry.size, 1, file) == 1);
	buffer_deinit(&entry);
}

static void write_entries(FILE *file)
{
	static const uint8_t list[] = ACL_WITH_NOBODY(7, 6, 5, 7, 0);
	const struct bytes acl = bytes_of(list, sizeof list);
	const struct bytes name = bytes_of_text("user.a");
	const struct fs_op ops[] = {
		{FS_OP_SETXATTR, .ino = FS_ROOT,
		 .name = bytes_of_text(FS_ACL_DEFAULT), .data = acl},
		{FS_OP_CREATE, .dir = FS_ROOT, .name = name, .mode = 0666,
		 .umask = 022},
		{FS_OP_MKDIR, .dir = FS_ROOT, .name = bytes_of_text("d")},
		{FS_OP_SETXATTR, FS_KILLPRIV, .ino = 2,
		 .name = bytes_of_text(FS_ACL_ACCESS), .data = acl},
		{FS_OP_SETXATTR, .ino = 2,
		 .name = bytes_of_text(FS_CAPABILITY)},
		{FS_OP_SETXATTR, FS_EXCL, .ino = 2, .name = name, .data = name},
		{FS_OP_WRITE, .ino = 2, .data = name},
		{FS_OP_WRITE, FS_UNCLOSED, .ino = 2, .data = name},
		{FS_OP_PATCH, .ino = 2, .size = 4,
		 .data = bytes_of_text("\x05xy"), .version = 100},
		{FS_OP_CLOSE, .inos = {2}, .ino_count = 1},
		{FS_OP_UNLINK, .dir = FS_ROOT, .name = name},
		{FS_OP_REMOVEXATTR, .ino = 2, .name = name},
		{FS_OP_PURGE, .inos = {2}, .ino_count = 1},
	};

	for (size_t i = 0; i < COUNT_OF(ops); i++) {
		write_entry(file, &ops[i]);
	}
}

/* Whichever session has taken the lock, one of the two claims names it. */
static void write_reclaim(FILE *file)
{
	struct fs_lock lock = {FS_EXCLUSIVE, .owner = 1, .ticket = 1};
	struct fs_op op = {FS_OP_LOCK, .ino = FS_ROOT};
	struct buffer data = {};

	fs_lock_encode(&lock, &data);
	op.data = buffer_bytes(&data);
	write_entry(file, &op);
	CHECK(fwrite("\0", 2, 1, file) == 1);
	buffer_reset(&data);
	fs_reclaim_add(&data, FS_ROOT, lock.owner, false);
	op = (struct fs_op){FS_OP_RECLAIM, .data = buffer_bytes(&data)};
	for (op.kept_session = 1; op.kept_session <= 2; op.kept_session++) {
		write_entry(file, &op);
	}
	buffer_deinit(&data);
}

static void write_file_seed(FILE *file)
{
	write_entries(file);
	write_reclaim(file);
}

/* The directory is 2, its quota 3, the file 4, its chunks 5 and 6, and the staging
 * directory 7. */
static void write_quota_seed(FILE *file)
{
	const struct bytes name = bytes_of_text("user.a");
	const struct bytes other = bytes_of_text("b");
	const struct fs_op ops[] = {
		{FS_OP_MKDIR, .dir = FS_ROOT, .name = name},
		{FS_OP_QUOTA, .ino = 2, .limits = {10000, 3}},
		{FS_OP_SET, .dir = 2, .name = name, .data = name},
		{FS_OP_WRITE, .ino = 4, .offset = 1 << 30, .data = name},
		{FS_OP_LINK, .ino = 4, .dir = 2, .name = other},
		{FS_OP_STAGE, FS_QUOTA, .dir = 2},
		{FS_OP_MKDIR, .dir = 7, .name = name, .allowance = {1, 1}},
		{FS_OP_SETXATTR, .ino = 7, .name = name, .data = name},
		{FS_OP_REPLACE, FS_RIGHTS | FS_QUOTA, .dir = 2,
		 .staging_dir = 7, .limits = {0, 9}},
		{FS_OP_RENAME, .dir = 7, .name = other, .new_dir = 7,
		 .new_name = name},
		{FS_OP_UNLINK, .dir = 7, .name = name},
		{FS_OP_UNLINK, .dir = 7, .name = other},
		{FS_OP_COUNT_ORPHANS, .inos = {4}, .ino_count = 1},
		{FS_OP_PURGE, .inos = {4}, .ino_count = 1},
	};

	for (size_t i = 0; i < COUNT_OF(ops); i++) {
		write_entry(file, &ops[i]);
	}
}

/* The file is 2. The entries have the indexes from 2 on. */
static void write_emptying_seed(FILE *file)
{
	const struct bytes text = bytes_of_text("text");
	const struct fs_op ops[] = {
		{FS_OP_SET, .dir = FS_ROOT, .name = text, .data = text},
		{FS_OP_WRITE, FS_APPEND, .ino = 2, .data = text},
		{FS_OP_WRITE, FS_APPEND, .ino = 2, .data = text},
		{FS_OP_EMPTY, .ino = 2, .version = 2, .size = 4},
		{FS_OP_EMPTY, FS_KILLPRIV, .ino = 2, .version = 3, .size = 8},
		{FS_OP_ALLOCATE, FS_RESERVE, .ino = 2, .length = 5000},
		{FS_OP_ZERO, FS_RESERVE | FS_KEEP_SIZE, .ino = 2, .offset = 1,
		 .length = 9000},
		{FS_OP_EMPTY, FS_UNCLOSED, .ino = 2, .version = 8,
		 .size = 5000},
	};

	for (size_t i = 0; i < COUNT_OF(ops); i++) {
		write_entry(file, &ops[i]);
	}
}

/* The directory is 2, its file 3, and the staging directory 4. */
static void write_edit_seed(FILE *file)
{
	const struct bytes name = bytes_of_text("a");
	struct fs_op edit = {FS_OP_EDIT, .dir = FS_ROOT, .staging_dir = 4};
	struct buffer list = {};
	const struct fs_op ops[] = {
		{FS_OP_MKDIR, .dir = FS_ROOT, .name = name},
		{FS_OP_SET, .dir = 2, .name = name, .data = name},
		{.kind = FS_OP_STAGE},
		{FS_OP_WRITE, .ino = 3, .offset = 2 << 20, .data = name},
		{FS_OP_MKDIR, .dir = 4, .name = bytes_of_text("1")},
	};

	for (size_t i = 0; i < COUNT_OF(ops); i++) {
		write_entry(file, &ops[i]);
	}
	fs_edits_add_directory(
		&list, &(struct fs_edited_directory){.ino = 2,
						     .staging = 4,
						     .name_count = 2,
						     .has_rights = true});
	fs_edits_add(&list, (struct fs_edit){0, name});
	fs_edits_add(&list, (struct fs_edit){1, bytes_of_text("b")});
	edit.data = buffer_bytes(&list);
	write_entry(file, &edit);
	buffer_deinit(&list);
}

/* The top of the tag is 2, and its file 3. */
static void write_tag_seed(FILE *file)
{
	const struct bytes name = bytes_of_text("a");
	struct buffer mark = {};

	tag_mark_encode(&(struct tag_mark){.copy = 3, .source = 9}, &mark);
	const struct fs_op ops[] = {
		{.kind = FS_OP_STAGE, .flags = FS_IN_TAG},
		{FS_OP_SET, FS_IN_TAG, .dir = 2, .name = name, .data = name},
		{FS_OP_MARK_COPIES, FS_IN_TAG, .staging_dir = 2,
		 .data = buffer_bytes(&mark)},
		{FS_OP_TAG, FS_IF_OWNER, .uid = 7, .name = name,
		 .staging_dir = 2, .data = bytes_of_text("/")},
		{FS_OP_UNTAG, .name = name},
		{FS_OP_ASK_TURN, .ino = 2},
		{FS_OP_PASS_TURN, .ino = 2},
		{FS_OP_EXECUTE, .ino = 3},
		{FS_OP_SETATTR, FS_IF_OWNER | FS_KILLPRIV | FS_CHECK_GROUP,
		 .ino = FS_ROOT, .valid = FS_SET_UID, .caller_gid = 1},
		{FS_OP_UNLINK, FS_IN_TAG | FS_DISCARDED, .dir = 2,
		 .name = name},
		{FS_OP_DISCARD, FS_IN_TAG, .staging_dir = 2},
	};

	for (size_t i = 0; i < COUNT_OF(ops); i++) {
		write_entry(file, &ops[i]);
	}
	buffer_deinit(&mark);
}

/* The second node is refused its turn. */
static void write_reload_seed(FILE *file)
{
	const struct bytes a = bytes_of_text("a"), b = bytes_of_text("b");
	struct buffer report = {};

	fs_reload_encode(&(struct fs_reload){.phase = FS_RELOAD_RUNNING,
					     .path = "/"},
			 &report);
	const struct fs_op ops[] = {
		{FS_OP_RELOAD, FS_EXCL, .new_name = a,
		 .data = buffer_bytes(&report)},
		{FS_OP_RELOAD, FS_EXCL, .new_name = b,
		 .data = buffer_bytes(&report)},
		{FS_OP_RELOAD, .mode = FS_RELOAD_ASK, .new_name = b},
		{FS_OP_RELOAD, .mode = FS_RELOAD_FORGET, .new_name = a},
	};

	for (size_t i = 0; i < COUNT_OF(ops); i++) {
		struct fs_op op = ops[i];

		op.name = a;
		write_entry(file, &op);
	}
	buffer_deinit(&report);
}

static int write_seed(const char *directory, const char *name,
		      void (*fill)(FILE *file))
{
	char path[LIMIT_PATH_BYTES];
	FILE *file;

	(void)snprintf(path, sizeof path, "%s/%s", directory, name);
	file = fopen(path, "wb");
	if (file == nullptr) {
		perror(path);
		return 1;
	}
	fill(file);
	return fclose(file) != 0;
}

int main(int argc, char **argv)
{
	if (argc != 2) {
		(void)fprintf(stderr, "usage: seeds_op DIRECTORY\n");
		return 2;
	}
	return write_seed(argv[1], "op-file", write_file_seed) ||
	       write_seed(argv[1], "op-quota", write_quota_seed) ||
	       write_seed(argv[1], "op-emptying", write_emptying_seed) ||
	       write_seed(argv[1], "op-edit", write_edit_seed) ||
	       write_seed(argv[1], "op-tag", write_tag_seed) ||
	       write_seed(argv[1], "op-reload", write_reload_seed);
}
