/* SPDX-License-Identifier: Apache-2.0 */
/* seeds_op.c - write an input for fuzz_op that sets, inherits and removes
 * extended attributes, patches and closes a file, and reclaims a lock. The fuzzer
 * would hardly find a valid ACL, patch or lock by itself. */
#include <stdio.h>

#include "fs/tree/lock/lock.h"
#include "fs/tree/tree.h"
#include "tests/unit/fs/tree/acl_bytes.h"

static void write_entry(FILE *file, const struct fs_op *op)
{
	struct buffer entry = {0};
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
	struct buffer data = {0};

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

int main(int argc, char **argv)
{
	char path[LIMIT_PATH_BYTES];
	FILE *file;

	if (argc != 2) {
		(void)fprintf(stderr, "usage: seeds_op DIRECTORY\n");
		return 2;
	}
	(void)snprintf(path, sizeof path, "%s/op-file", argv[1]);
	file = fopen(path, "wb");
	if (file == NULL) {
		perror(path);
		return 1;
	}
	write_entries(file);
	write_reclaim(file);
	return fclose(file) != 0;
}
