/* SPDX-License-Identifier: Apache-2.0 */
/* tree_fixture.h - a tree on its own store, with one-line calls for operations.
 *
 * Every operation is encoded and applied, and its result is decoded. The
 * fixture also checks that a refused operation stages no change and sends no
 * notification (T4 in fs/tree/fsck/check.c).
 *
 * In memory, the first operation of a batch is also tried with each of its reads
 * failing, and rolled back. It must report the failure of the store, because any
 * result would make this replica differ from the others. */
#ifndef TESTS_UNIT_FS_TREE_TREE_FIXTURE_H
#define TESTS_UNIT_FS_TREE_TREE_FIXTURE_H

#include "fs/tree/tree.h"
#include "kv/store/store.h"
#include "tests/lib/fakes/memstore.h"

struct tree_fixture {
	struct memdisk *disk; /* nullptr: RocksDB */
	const char *path;     /* of RocksDB */
	struct store *store;
	struct kv_machine machine;
	struct kv_batch *batch; /* open, or nullptr */
	unsigned batch_size;	/* operations per batch; initially 1 */
	unsigned in_batch;
	uint64_t index;	  /* of the last operation */
	uint64_t time_ns; /* of the next operation; each adds a second */
	/* The cluster clock, which only the test moves. 0: there is none. */
	uint64_t clock_ns;
	uint32_t level;	  /* in force; 0 means 1 */
	uint64_t session; /* that proposes the next operation */
	struct fs_result result;
	struct buffer encoded_result;
	unsigned gets;	      /* of the last operation */
	unsigned puts;	      /* including removals */
	uint64_t freed_bytes; /* of all operations, also those rolled back */
	unsigned notifications;
	struct buffer last_notification;
	unsigned fail_read; /* the nth read fails; 0: none does */
	unsigned reads;
	/* About how many calls of the store those trials have made for each kind
	 * of operation, and at how many they end. */
	size_t trial_work[64];
	size_t trial_work_max;
};

/* Open the store and create the root with uid 0, gid 0 and mode 0755. */
void fixture_open(struct tree_fixture *k);
void fixture_open_rocksdb(struct tree_fixture *k, const char *path);
void fixture_close(struct tree_fixture *k);

/* A cmocka test that gets a new tree as *state. The tree must be consistent
 * when the test ends. */
#define TREE_TEST(name) TEST_WITH(name, fixture_setup, fixture_teardown)
int fixture_setup(void **state);
int fixture_teardown(void **state);

/* Commit, flush, close, open again. */
void fixture_restart(struct tree_fixture *k);
void fixture_commit(struct tree_fixture *k);
/* Return a reader that sees every applied operation. */
struct kv_reader *fixture_reader(struct tree_fixture *k);
/* From FS_LEVEL_HARD_MOUNTS on, the session is kept. */
void fixture_end_session(struct tree_fixture *k, uint64_t session);
/* Make a session live. Sessions with the same `node` belong together. */
void fixture_open_session(struct tree_fixture *k, uint64_t session,
			  uint64_t node);
/* Replace the limits in force. */
void fixture_limits(struct tree_fixture *k, uint64_t file_bytes, uint64_t bytes,
		    uint64_t inodes);

/* These return the error of the result. The rest of it is in k->result. */
int fixture_apply_bytes(struct tree_fixture *k, struct bytes operation);
int fixture_apply(struct tree_fixture *k, const struct fs_op *op);
/* Apply op with its nth read failing, and then always roll it back. Return the
 * status of apply, which is 0 if op has fewer than nth reads. */
int fixture_apply_failing(struct tree_fixture *k, const struct fs_op *op,
			  unsigned nth);
int fixture_create(struct tree_fixture *k, uint64_t dir, const char *name,
		   uint32_t flags);
int fixture_mkdir(struct tree_fixture *k, uint64_t dir, const char *name);
int fixture_symlink(struct tree_fixture *k, uint64_t dir, const char *name,
		    const char *target);
int fixture_mknod(struct tree_fixture *k, uint64_t dir, const char *name,
		  uint32_t mode, uint32_t rdev);
int fixture_link(struct tree_fixture *k, uint64_t ino, uint64_t dir,
		 const char *name);
int fixture_unlink(struct tree_fixture *k, uint64_t dir, const char *name);
int fixture_rmdir(struct tree_fixture *k, uint64_t dir, const char *name);
int fixture_rename(struct tree_fixture *k, uint64_t dir, const char *name,
		   uint64_t new_dir, const char *new_name, uint32_t flags);
int fixture_write(struct tree_fixture *k, uint64_t ino, uint64_t offset,
		  const char *text, uint32_t flags);
/* Write size bytes of the value `fill`. */
int fixture_fill(struct tree_fixture *k, uint64_t ino, uint64_t offset,
		 size_t size, char fill, uint32_t flags);
int fixture_set(struct tree_fixture *k, uint64_t dir, const char *name,
		const char *text);
int fixture_truncate(struct tree_fixture *k, uint64_t ino, uint64_t size);
int fixture_purge(struct tree_fixture *k, uint64_t ino);

/* These assert that the operation succeeds, and return the inode number. */
uint64_t GIVEN_FILE(struct tree_fixture *k, uint64_t dir, const char *name);
uint64_t GIVEN_TEXT(struct tree_fixture *k, uint64_t dir, const char *name,
		    const char *text);
uint64_t GIVEN_DIR(struct tree_fixture *k, uint64_t dir, const char *name);

struct fs_attr fixture_attr(struct tree_fixture *k, uint64_t ino);
struct fs_usage fixture_usage(struct tree_fixture *k);
/* Look the name up. Return its inode number or a negative errno. */
int64_t fixture_lookup(struct tree_fixture *k, uint64_t dir, const char *name);
/* Assert that the whole content equals text. */
void assert_content(struct tree_fixture *k, uint64_t ino, const char *text);
/* Assert that the size bytes at offset all equal `fill`. */
void assert_filled(struct tree_fixture *k, uint64_t ino, uint64_t offset,
		   size_t size, char fill);
/* Assert that fs_check() finds no inconsistency. */
void assert_sound(struct tree_fixture *k);
/* The number of keys that begin with prefix. */
size_t fixture_keys(struct tree_fixture *k, char prefix);

/* Call it before gc(). A leader raises a low level first, and gc() relies on that. */
void fixture_raise_for_gc(struct tree_fixture *k);

#endif
