/* SPDX-License-Identifier: Apache-2.0 */
/* store_rocksdb.c - opens, flushes, copies and closes the store on RocksDB
 * (store_internal.h). */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/os/descriptors.h"
#include "kv/store/store_internal.h"

#define DAMAGED_FILE "damaged"

enum {
	NEED_BYTES = 4 << 20,
	FULL_MS = 200, /* between two attempts on a full disk */
	DRAIN_POLL_MS = 2,
	DRAIN_POLLS = 500,
};

/* --- On the disk ---------------------------------------------------------- */

uint64_t rocks_property(struct rocks *r, const char *name)
{
	uint64_t value = 0;

	if (rocksdb_property_int(r->db, name, &value) != 0) {
		return 0;
	}
	return value;
}

static uint64_t rocks_failures(struct store *s)
{
	return rocks_property(rocks_of(s), "rocksdb.background-errors");
}

/* If the file is lost in a crash, the next compaction meets the damage again. */
int rocks_stopped(struct rocks *r, const char *what, char *error)
{
	int rc = rocks_failure(what, error);

	if (rc == STATUS_CORRUPT) {
		(void)mknodat(r->directory, DAMAGED_FILE, S_IFREG | 0600, 0);
	}
	return rc;
}

int rocks_write_back(struct rocks *r)
{
	char *error = write_back_now(&r->write_back);

	return error == nullptr ? 0 : rocks_stopped(r, "write", error);
}

/* Return the error that has stopped the database, or nullptr. The C interface
 * tells it only as the answer to a write. */
static char *stopping_error(struct rocks *r)
{
	rocksdb_writebatch_t *nothing = rocksdb_writebatch_create();
	char *error = nullptr;

	rocksdb_write(r->db, r->write, nothing, &error);
	rocksdb_writebatch_destroy(nothing);
	return error;
}

/* Wait until no full buffer is left in memory. STATUS_TIMED_OUT: there still is
 * one after so many polls. */
static int drain(struct rocks *r, uint64_t polls)
{
	while (rocks_property(r, "rocksdb.num-immutable-mem-table") > 0) {
		char *error = stopping_error(r);

		if (error != nullptr) {
			return rocks_stopped(r, "flush", error);
		}
		if (polls-- == 0) {
			return STATUS_TIMED_OUT;
		}
		(void)poll(nullptr, 0, DRAIN_POLL_MS);
	}
	return 0;
}

/* Once RocksDB 7.8 has recovered from a failed flush, it reports each later one
 * as done when it has only begun (its is_db_stopped_ stays set). So after
 * any failure the waiting is done here. If commits keep filling new buffers,
 * they have to wait, too. */
static int await_flush(struct rocks *r)
{
	int rc = rocks_failures(&r->store) > 0 ? drain(r, DRAIN_POLLS) : 0;

	if (rc == STATUS_TIMED_OUT) {
		pthread_mutex_lock(&r->write_back.writing);
		rc = drain(r, UINT64_MAX);
		pthread_mutex_unlock(&r->write_back.writing);
	}
	return rc;
}

static int rocks_flush(struct store *s)
{
	struct rocks *r = rocks_of(s);
	rocksdb_flushoptions_t *options = rocksdb_flushoptions_create();
	char *error = write_back_now(&r->write_back);

	if (error == nullptr) {
		error = stopping_error(r);
	}
	/* After a full disk, RocksDB 9 recovers only while no flush is queued,
	 * and each one that it refuses stays queued for a second. */
	if (error == nullptr) {
		rocksdb_flushoptions_set_wait(options, 1);
		rocksdb_flush(r->db, options, &error);
	}
	rocksdb_flushoptions_destroy(options);
	return error == nullptr ? await_flush(r)
				: rocks_stopped(r, "flush", error);
}

/* Tables are hard-linked, not copied. RocksDB writes the checkpoint under
 * another name, syncs it and renames it. The directory that contains it must be
 * synced here. */
static int rocks_checkpoint(struct store *s, const char *directory)
{
	struct rocks *r = rocks_of(s);
	char *error = nullptr;
	rocksdb_checkpoint_t *maker =
		rocksdb_checkpoint_object_create(r->db, &error);
	bool exists = access(directory, F_OK) == 0;
	int rc = exists ? STATUS_EXISTS : 0;

	if (error != nullptr) {
		return rocks_failure("checkpoint", error);
	}
	if (rc == 0) { /* for the flush, see await_flush() */
		rc = rocks_failures(s) > 0 ? rocks_flush(s)
					   : rocks_write_back(r);
	}
	if (rc == 0) {
		/* 0: flush first, because there is no write-ahead log to
		 * copy */
		rocksdb_checkpoint_create(maker, directory, 0, &error);
		rc = error == nullptr ? 0 : rocks_failure("checkpoint", error);
	}
	rocksdb_checkpoint_object_destroy(maker);
	if (rc == 0) {
		rc = directory_sync_name(directory);
	}
	if (rc != 0 && !exists) {
		char *half = mem_printf("%s.tmp", directory);

		/* What cannot be removed now is removed at the next start. */
		(void)directory_remove(half);
		(void)directory_remove(directory);
		mem_free(half);
	}
	return rc;
}

/* A file that records removals is merged with the tables below it that have the
 * removed keys. Only what remains is written again, so little space is needed
 * at a time. An attempt that fails takes a second. */
static void rocks_shrink(struct store *s)
{
	struct rocks *r = rocks_of(s);
	uint64_t failures = rocks_failures(s);
	const rocksdb_livefiles_t *files = rocksdb_livefiles(r->db);
	int count = rocksdb_livefiles_count(files);

	for (int i = 0; i < count && rocks_failures(s) == failures; i++) {
		size_t from;
		size_t to;
		const char *first =
			rocksdb_livefiles_smallestkey(files, i, &from);
		const char *last = rocksdb_livefiles_largestkey(files, i, &to);

		if (rocksdb_livefiles_deletions(files, i) > 0) {
			rocksdb_compact_range(r->db, first, from, last, to);
		}
	}
	rocksdb_livefiles_destroy(files);
}

/* Return the size of what is not flushed. */
static uint64_t held_bytes(struct rocks *r)
{
	return write_back_bytes(&r->write_back) +
	       rocks_property(r, "rocksdb.cur-size-all-mem-tables");
}

static uint64_t rocks_bytes(struct store *s)
{
	struct rocks *r = rocks_of(s);

	return rocks_property(r, "rocksdb.total-sst-files-size") +
	       held_bytes(r);
}

static uint64_t rocks_need(struct store *s)
{
	uint64_t held = held_bytes(rocks_of(s));

	return held + held / 4 + NEED_BYTES;
}

/* Only half of the buffer counts, because the size of a batch in memory is not
 * known before. This is asked before each batch, and RocksDB takes long to answer.
 * So its last answer is used while that suffices. */
static bool rocks_fits(struct store *s, uint64_t bytes)
{
	struct rocks *r = rocks_of(s);
	uint64_t half = rocksdb_options_get_write_buffer_size(r->options) / 2;
	struct store_version v = write_back_acquire(&r->write_back);
	uint64_t buffered_bytes_max = v.generation->buffered_bytes;

	write_back_release(&r->write_back, &v);
	bytes += write_back_bytes(&r->write_back);
	return bytes + buffered_bytes_max <= half ||
	       bytes + rocks_property(r, WRITE_BUFFER_PROPERTY) <= half;
}

/* --- Opening and closing -------------------------------------------------- */

static void rocks_free(struct rocks *r)
{
	rocksdb_writeoptions_destroy(r->write);
	rocksdb_options_destroy(r->options);
	descriptors_close_one(&r->directory);
	mem_free(r);
}

static void close_database(struct rocks *r)
{
	CHECK(!r->batch_open);
	write_back_deinit(&r->write_back);
	rocksdb_close(r->db);
}

static void rocks_close(struct store *s)
{
	struct rocks *r = rocks_of(s);

	close_database(r);
	rocks_free(r);
}

/* Open the database into r->db. On failure return RocksDB's message, which the
 * caller frees. */
static char *open_database(struct rocks *r)
{
	char *error = nullptr;
	char name[32]; /* the directory, by its descriptor (ST5) */

	snprintf(name, sizeof name, "%s%d", rocks_directory, r->directory);
	r->db = rocksdb_open(r->options, name, &error);
	return error;
}

static int rocks_reopen(struct store *s)
{
	struct rocks *r = rocks_of(s);
	int rc = rocks_flush(s);

	if (rc != 0) {
		return rc;
	}
	close_database(r);
	do {
		char *error = open_database(r);

		rc = error == nullptr ? 0 : rocks_unreadable("open", error);
		if (rc == STATUS_NO_SPACE) {
			(void)poll(nullptr, 0, FULL_MS);
		}
	} while (rc == STATUS_NO_SPACE);
	if (rc != 0) {
		log_fatal("the state database cannot be reopened: %s",
			  status_text(rc));
	}
	write_back_init(&r->write_back, r->db, r->write);
	return 0;
}

static const struct store_ops rocks_ops = {
	.view = rocks_view_open,
	.view_for_scan = rocks_view_for_scan,
	.view_close = rocks_view_close,
	.begin = rocks_begin,
	.commit = rocks_commit,
	.abort = rocks_abort,
	.flush = rocks_flush,
	.checkpoint = rocks_checkpoint,
	.shrink = rocks_shrink,
	.erase = rocks_erase,
	.scrub = rocks_scrub,
	.failures = rocks_failures,
	.reopen = rocks_reopen,
	.bytes = rocks_bytes,
	.need = rocks_need,
	.fits = rocks_fits,
	.close = rocks_close,
};

static struct rocks *rocks_new(const char *path)
{
	struct rocks *r = mem_zalloc(sizeof *r);

	r->directory = -1;
	r->store.reader.ops = &rocks_newest;
	r->store.ops = &rocks_ops;
	r->options = rocks_options_new(path);
	r->write = rocksdb_writeoptions_create();
	rocksdb_writeoptions_disable_WAL(r->write, 1);
	return r;
}

/* Return the store for an opened database, or report the problem. */
static int opened(struct rocks *r, const char *path, char *error,
		  struct store **store, struct buffer *problem)
{
	int rc;

	if (r->db == nullptr) { /* the caller reports it */
		rc = rocks_status_of_read(error);
		rocks_shorten_paths(error);
		buffer_printf(problem, "the state database in %s %s: %s", path,
			      rc == STATUS_VERSION
				      ? "was written by a newer version of "
					"RocksDB than this node has; upgrade "
					"its library librocksdb"
				      : "does not open",
			      error);
		rocksdb_free(error);
		rocks_free(r);
		return rc;
	}
	write_back_init(&r->write_back, r->db, r->write);
	*store = &r->store;
	return 0;
}

/* Open and lock the directory. It is created if necessary. */
static int open_directory(const char *path, int *directory,
			  struct buffer *problem)
{
	int status;

	if (mkdir(path, 0700) != 0 && errno != EEXIST) {
		return status_failed(problem, "make the directory", path);
	}
	*directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (*directory >= 0 && flock(*directory, LOCK_EX | LOCK_NB) == 0) {
		return 0;
	}
	status = status_of_errno(errno);
	buffer_printf(problem, "cannot open the directory %s: %s", path,
		      status == STATUS_BUSY ? status_text(status)
					    : strerror(errno));
	descriptors_close_one(&*directory);
	return status;
}

/* Remove text logs that the first release wrote. They are of no use. */
static int remove_log(void *context, const char *name)
{
	const struct rocks *r = context;

	if (strncmp(name, "LOG", 3) == 0) {
		(void)unlinkat(r->directory, name, 0);
	}
	return 0;
}

int store_open_rocksdb(const char *path, struct store **store,
		       struct buffer *problem)
{
	struct rocks *r;
	char *error = nullptr;
	int directory = -1;
	int rc = open_directory(path, &directory, problem);

	if (rc != 0) {
		return rc;
	}
	r = rocks_new(path);
	r->directory = directory;
	(void)!directory_list(path, remove_log, r);
	if (faccessat(directory, DAMAGED_FILE, F_OK, 0) == 0) {
		log_error("the state database in %s is damaged, and is no "
			  "longer compacted: copy out what can be read, and "
			  "restore a backup",
			  path);
		rocksdb_options_set_disable_auto_compactions(r->options, 1);
	}
	error = open_database(r);
	if (r->db == nullptr && strstr(error, "ompression") != nullptr) {
		/* This build of the library has no LZ4. */
		rocksdb_free(error);
		rocksdb_options_set_compression(r->options,
						rocksdb_no_compression);
		error = open_database(r);
	}
	return opened(r, path, error, store, problem);
}

int store_peek_rocksdb(const char *path, struct store **store,
		       struct buffer *problem)
{
	struct rocks *r = rocks_new(path);
	char *error = nullptr;
	int rc;

	r->directory = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (r->directory < 0) {
		rc = status_failed(problem, "open the directory", path);
		rocks_free(r);
		return rc == STATUS_DENIED ? rc : STATUS_CORRUPT;
	}
	rocksdb_options_set_create_if_missing(r->options, 0);
	r->db = rocksdb_open_for_read_only(r->options, path, 0, &error);
	rc = opened(r, path, error, store, problem);
	return rc == STATUS_IO ? STATUS_CORRUPT : rc;
}
