/* SPDX-License-Identifier: Apache-2.0 */
/* state_disk.c - maps a state directory on a simulated disk to its database.
 *
 * A state directory can be lost, moved or removed like any other. So the
 * database is tied to a file in the directory, `held`, which contains an id.
 * The id refers to a map in memory, or to a RocksDB directory on the real file
 * system.
 *
 * A directory without that file is either new or a received snapshot. A
 * snapshot has the file format of memstore, because RocksDB's files would
 * differ from run to run.
 *
 * Everything here runs as the world. It needs one of the node's tasks, because
 * disk calls take time. */
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/directory.h"
#include "base/mem.h"
#include "raft/log/disk.h"
#include "tests/sim/state.h"

static const char HELD[] = "held";

static int remove_one(const char *path, const struct stat *, int, struct FTW *)
{
	return remove(path);
}

void state_remove_real(const char *path)
{
	CHECK(nftw(path, remove_one, 16, FTW_DEPTH | FTW_PHYS) == 0);
}

/* --- The id --------------------------------------------------------------- */

static uint64_t read_id(struct disk *disk)
{
	struct disk_file *file;
	uint8_t data[8] = {};

	if (disk->ops->open(disk, HELD, false, &file) != 0) {
		return 0;
	}
	/* A power cut may have truncated the file. The database was never used
	 * then. */
	if (disk->ops->read(file, 0, data, sizeof data) != 0) {
		memset(data, 0, sizeof data);
	}
	disk->ops->close(file);
	return get_le64(data);
}

static int write_id(struct disk *disk, uint64_t id)
{
	struct disk_file *file;
	uint8_t data[8];
	int rc = disk->ops->remove(disk, HELD);

	rc = rc == STATUS_NOT_FOUND ? 0 : rc;
	if (rc == 0) {
		rc = disk->ops->open(disk, HELD, true, &file);
	}
	if (rc != 0) {
		return rc;
	}
	put_le64(data, id);
	rc = disk->ops->write(file, 0, data, sizeof data);
	if (rc == 0) {
		rc = disk->ops->sync(file);
	}
	disk->ops->close(file);
	return rc == 0 ? disk->ops->sync_directory(disk) : rc;
}

/* --- Copies --------------------------------------------------------------- */

static bool put_one(void *context, struct bytes key, struct bytes value)
{
	kv_put(context, key, value);
	return true;
}

/* Copy all keys into an empty store, and flush it. */
static int pour(struct kv_reader *from, struct store *to)
{
	struct kv_batch *b = to->ops->begin(to, nullptr, nullptr);
	struct bytes all = bytes_of("", 0);
	int rc = kv_scan(from, all, all, put_one, b);

	if (rc != 0) {
		to->ops->abort(to, b);
		return rc;
	}
	rc = to->ops->commit(to, b);
	return rc == 0 ? to->ops->flush(to) : rc;
}

int state_disk_peek(const char *path, struct store **store)
{
	struct memdisk *memory;
	int rc = memdisk_load(path, &memory);

	if (rc == 0) {
		*store = memstore_open(memory);
	}
	return rc;
}

int state_disk_copy(struct store *store, const char *directory)
{
	struct kv_view *view;
	struct store *copy;
	int rc;

	if (!sim_has_feature(FEATURE_ROCKSDB)) {
		return store->ops->checkpoint(store, directory);
	}
	view = store->ops->view(store);
	copy = memstore_open(nullptr);
	rc = pour(&view->reader, copy);
	store->ops->view_close(store, view);
	if (rc == 0) {
		rc = memstore_checkpoint(copy, directory);
	}
	copy->ops->close(copy);
	return rc;
}

/* --- Opening -------------------------------------------------------------- */

static struct state_disk *find(struct state *state, uint64_t id)
{
	struct state_disk *d;

	LIST_FOREACH (d, &state->disks, link) {
		if (d->id == id) {
			return d;
		}
	}
	return nullptr;
}

static int open_held(const struct state *state, const struct state_disk *d,
		     struct store **store, struct buffer *problem)
{
	char real[160];

	if (d->memory != nullptr) {
		*store = memstore_open(d->memory);
		return 0;
	}
	(void)snprintf(real, sizeof real, "%s/%llu", state->directory,
		       (unsigned long long)d->id);
	return store_open_rocksdb(real, store, problem);
}

/* Copy a received snapshot into a new RocksDB database. */
static int pour_in(const struct state *state, const struct state_disk *d,
		   struct memdisk *received, struct buffer *problem)
{
	struct store *from = memstore_open(received);
	struct store *to;
	int rc = open_held(state, d, &to, problem);

	if (rc == 0) {
		rc = pour(&from->reader, to);
		to->ops->close(to);
	}
	from->ops->close(from);
	return rc;
}

static int add(struct state *state, const char *path, struct state_disk **added,
	       struct buffer *problem)
{
	struct state_disk *d = mem_zalloc(sizeof *d);
	struct memdisk *received = nullptr;
	int rc = memdisk_load(path, &received);

	if (rc != 0 && rc != STATUS_NOT_FOUND) {
		return rc;
	}
	d->id = ++state->ids;
	if (!sim_has_feature(FEATURE_ROCKSDB)) {
		d->memory = received != nullptr ? received : memdisk_new();
		memdisk_remember(d->memory);
	} else if (received != nullptr) {
		rc = pour_in(state, d, received, problem);
		if (rc != 0) {
			return rc;
		}
	}
	LIST_INSERT_HEAD(&state->disks, d, link);
	*added = d;
	return 0;
}

int state_disk_open(struct state *state, const char *path, struct store **store,
		    struct buffer *problem)
{
	struct state_disk *d;
	struct disk *disk;
	uint64_t id;
	int rc;

	/* If this fails, it exists, or opening it reports the error. */
	(void)mkdir(path, 0700);
	rc = disk_system(path, &disk);
	if (rc != 0) {
		return rc;
	}
	id = read_id(disk);
	d = id != 0 ? find(state, id) : nullptr;
	if (d == nullptr) {
		rc = add(state, path, &d, problem);
	}
	/* An earlier life may have ended before the id was durable. */
	if (rc == 0 && !d->is_held) {
		rc = write_id(disk, d->id);
		d->is_held = rc == 0;
	}
	disk->ops->free(disk);
	state->opened = rc == 0 ? d : state->opened;
	return rc == 0 ? open_held(state, d, store, problem) : rc;
}
