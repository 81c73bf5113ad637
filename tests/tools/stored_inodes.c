/* SPDX-License-Identifier: Apache-2.0 */
/* stored_inodes.c - prints the numbers of all inodes in a backup, one a line.
 * That includes deleted ones that are not freed yet, which df(1) leaves out.
 *
 *   stored_inodes BACKUP DIRECTORY     DIRECTORY is created to unpack it */
#include <inttypes.h>
#include <stdio.h>

#include "fs/tree/records/key.h"
#include "kv/backup/archive.h"
#include "kv/store/store.h"

static bool print_number(void *, struct bytes key, struct bytes)
{
	return printf("%" PRIu64 "\n", key_first(key)) > 0;
}

static int print_inodes(struct store *store)
{
	struct key key;
	struct bytes prefix = key_all(&key, KEY_INODE);
	struct kv_view *view = store->ops->view(store);
	int rc = kv_scan(&view->reader, prefix, prefix, print_number, nullptr);

	store->ops->view_close(store, view);
	return rc;
}

int main(int argc, char **argv)
{
	struct buffer problem = {};
	struct archive archive = {};
	struct store *store;
	int rc;

	if (argc != 3) {
		fputs("usage: stored_inodes BACKUP DIRECTORY\n", stderr);
		return 2;
	}
	if (archive_load(argv[1], argv[2], &archive, nullptr, nullptr,
			 &problem) != 0 ||
	    store_peek_rocksdb(argv[2], &store, &problem) != 0) {
		fprintf(stderr, "%s\n", buffer_text(&problem));
		buffer_deinit(&problem);
		return 1;
	}
	rc = print_inodes(store);
	store->ops->close(store);
	buffer_deinit(&problem);
	return rc == 0 && fflush(stdout) == 0 ? 0 : 1;
}
