/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/fs/tree/tree_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "base/mem.h"
#include "fs/tree/records/counters.h"
#include "kv/apply/session.h"

enum { TRIAL_WORK = 10000 };

/* A batch that counts calls and forwards them to the batch of the store. */
struct counting {
	struct kv_batch batch;
	struct tree_fixture *k;
};

static struct tree_fixture *fixture_of(struct kv_batch *b)
{
	return CONTAINER_OF(b, struct counting, batch)->k;
}

static int count_get(struct kv_reader *r, struct bytes key,
		     struct buffer *value)
{
	struct tree_fixture *k =
		fixture_of(CONTAINER_OF(r, struct kv_batch, reader));

	k->gets++;
	if (++k->reads == k->fail_read) {
		return STATUS_IO;
	}
	return kv_get(&k->batch->reader, key, value);
}

static int count_scan(struct kv_reader *r, struct bytes from,
		      struct bytes prefix, kv_visit visit, void *context)
{
	struct tree_fixture *k =
		fixture_of(CONTAINER_OF(r, struct kv_batch, reader));

	if (++k->reads == k->fail_read) {
		return STATUS_IO;
	}
	return kv_scan(&k->batch->reader, from, prefix, visit, context);
}

static void count_put(struct kv_batch *b, struct bytes key, struct bytes value)
{
	fixture_of(b)->puts++;
	kv_put(fixture_of(b)->batch, key, value);
}

static void count_remove(struct kv_batch *b, struct bytes key)
{
	fixture_of(b)->puts++;
	kv_remove(fixture_of(b)->batch, key);
}

static void count_notification(struct kv_batch *b, struct bytes notification)
{
	struct tree_fixture *k = fixture_of(b);

	k->notifications++;
	buffer_reset(&k->last_notification);
	buffer_append_bytes(&k->last_notification, notification);
	kv_notify(k->batch, notification);
}

static const struct kv_reader_ops counting_reader = {count_get, count_scan};
static const struct kv_batch_ops counting_batch = {count_put, count_remove,
						   count_notification};

static void open_store(struct tree_fixture *k)
{
	struct buffer problem = {};

	if (k->disk != nullptr) {
		k->store = memstore_open(k->disk);
	} else {
		assert_int_equal(
			store_open_rocksdb(k->path, &k->store, &problem), 0);
	}
	buffer_deinit(&problem);
}

static void open_fixture(struct tree_fixture *k)
{
	struct buffer init_root = {};

	open_store(k);
	fs_machine(0, 0, &k->machine);
	k->batch_size = 1;
	k->time_ns = 1000000000000000000;
	k->machine.init_root(k->machine.context, &init_root);
	assert_int_equal(fixture_apply_bytes(k, buffer_bytes(&init_root)), 0);
	buffer_deinit(&init_root);
}

void fixture_open(struct tree_fixture *k)
{
	*k = (struct tree_fixture){.disk = memdisk_new(),
				   .trial_work_max = TRIAL_WORK};
	open_fixture(k);
}

void fixture_open_rocksdb(struct tree_fixture *k, const char *path)
{
	*k = (struct tree_fixture){.path = path};
	open_fixture(k);
}

void fixture_close(struct tree_fixture *k)
{
	fixture_commit(k);
	k->store->ops->close(k->store);
	memdisk_free(k->disk);
	buffer_deinit(&k->last_notification);
	buffer_deinit(&k->encoded_result);
}

int fixture_setup(void **state)
{
	*state = mem_alloc(sizeof(struct tree_fixture));
	fixture_open(*state);
	return 0;
}

int fixture_teardown(void **state)
{
	assert_sound(*state);
	fixture_close(*state);
	mem_free(*state);
	return 0;
}

void fixture_restart(struct tree_fixture *k)
{
	fixture_commit(k);
	assert_int_equal(k->store->ops->flush(k->store), 0);
	k->store->ops->close(k->store);
	open_store(k);
}

void fixture_commit(struct tree_fixture *k)
{
	if (k->batch != nullptr) {
		assert_int_equal(k->store->ops->commit(k->store, k->batch), 0);
		k->batch = nullptr;
		k->in_batch = 0;
	}
}

struct kv_reader *fixture_reader(struct tree_fixture *k)
{
	return k->batch != nullptr ? &k->batch->reader : &k->store->reader;
}

static void ignore_notification(void *, struct bytes)
{
}

static void need_batch(struct tree_fixture *k)
{
	if (k->batch == nullptr) {
		k->batch = k->store->ops->begin(k->store, ignore_notification,
						nullptr);
	}
}

void fixture_end_session(struct tree_fixture *k, uint64_t session)
{
	struct kv_at at = {++k->index, k->time_ns, k->level, session,
			   k->clock_ns};
	struct session_change change;

	need_batch(k);
	if (k->level >= FS_LEVEL_HARD_MOUNTS) {
		assert_int_equal(session_end(k->batch, &at, &change), 0);
		if (change.ended == 0) { /* the test has not opened it */
			kept_session_stage(k->batch,
					   &(struct session){.id = session,
							     .low = 1});
		}
	}
	assert_int_equal(
		k->machine.end_session(k->machine.context, k->batch, &at), 0);
	fixture_commit(k);
}

void fixture_open_session(struct tree_fixture *k, uint64_t session,
			  uint64_t node)
{
	struct session s = {.id = session, .owner.incarnation = node, .low = 1};

	need_batch(k);
	session_stage(k->batch, &s);
	fixture_commit(k);
}

void fixture_limits(struct tree_fixture *k, uint64_t file_bytes, uint64_t bytes,
		    uint64_t inodes)
{
	struct counters counters;

	need_batch(k);
	assert_int_equal(counters_get(&k->batch->reader, &counters), 0);
	counters.file_bytes_max = file_bytes;
	counters.usage.bytes_max = bytes;
	counters.usage.inodes_max = inodes;
	counters_put(k->batch, &counters);
	fixture_commit(k);
}

static int apply(struct tree_fixture *k, struct bytes operation)
{
	struct counting counting = {
		.batch = {.reader = {&counting_reader}, .ops = &counting_batch},
		.k = k,
	};
	struct kv_at at = {
		.session = k->session,
		.index = ++k->index,
		.time_ns = k->time_ns,
		.clock_ns = k->clock_ns,
		.level = k->level,
	};
	int rc;

	need_batch(k);
	k->time_ns += 1000000000;
	k->gets = 0;
	k->puts = 0;
	k->notifications = 0;
	k->reads = 0;
	buffer_reset(&k->encoded_result);
	rc = k->machine.apply(k->machine.context, &counting.batch, &at,
			      operation, &k->encoded_result);
	k->freed_bytes += counting.batch.freed_bytes;
	return rc;
}

static bool closes_files(struct bytes operation)
{
	struct fs_op op;

	return fs_op_decode(operation, &op) == 0 && fs_op_closes(&op);
}

static int apply_failing(struct tree_fixture *k, struct bytes operation,
			 unsigned nth)
{
	int rc;

	k->fail_read = nth;
	rc = apply(k, operation);
	k->fail_read = 0;
	k->store->ops->abort(k->store, k->batch);
	k->batch = nullptr;
	return rc;
}

/* Each kind has a budget of its own, so that a long preparation does not use up
 * that of the operation under test. */
static void fail_each_read(struct tree_fixture *k, struct bytes operation)
{
	uint64_t index = k->index, time_ns = k->time_ns;
	struct fs_op op;
	int rc = STATUS_IO;

	if (fs_op_decode(operation, &op) != 0) {
		return;
	}
	CHECK(op.kind < COUNT_OF(k->trial_work));
	for (unsigned nth = 1;
	     rc != 0 && k->trial_work[op.kind] < k->trial_work_max; nth++) {
		rc = apply_failing(k, operation, nth);
		if (rc != (nth <= k->reads ? STATUS_IO : 0)) {
			fail_msg("an operation of kind %d returns \"%s\" if "
				 "read "
				 "%u of %u fails",
				 op.kind, status_text(rc), nth, k->reads);
		}
		k->trial_work[op.kind] +=
			k->reads + k->puts + operation.size / 1024;
		k->index = index;
		k->time_ns = time_ns;
	}
}

int fixture_apply_bytes(struct tree_fixture *k, struct bytes operation)
{
	if (k->batch == nullptr) {
		fail_each_read(k, operation);
	}
	assert_int_equal(apply(k, operation), 0);
	assert_int_equal(fs_result_decode(buffer_bytes(&k->encoded_result),
					  &k->result),
			 0);
	if (k->result.error != 0 && !closes_files(operation)) {
		assert_int_equal(k->puts + k->notifications, 0);
	}
	if (++k->in_batch >= k->batch_size) {
		fixture_commit(k);
	}
	return k->result.error;
}

int fixture_apply_failing(struct tree_fixture *k, const struct fs_op *op,
			  unsigned nth)
{
	struct buffer encoded = {};
	int rc;

	fixture_commit(k);
	fs_op_encode(op, &encoded);
	rc = apply_failing(k, buffer_bytes(&encoded), nth);
	buffer_deinit(&encoded);
	return rc;
}

int fixture_apply(struct tree_fixture *k, const struct fs_op *op)
{
	struct buffer encoded = {};
	int error;

	fs_op_encode(op, &encoded);
	error = fixture_apply_bytes(k, buffer_bytes(&encoded));
	buffer_deinit(&encoded);
	return error;
}

int fixture_create(struct tree_fixture *k, uint64_t dir, const char *name,
		   uint32_t flags)
{
	struct fs_op op = {.kind = FS_OP_CREATE,
			   .dir = dir,
			   .name = bytes_of_text(name),
			   .flags = flags,
			   .mode = 0644,
			   .uid = 7,
			   .gid = 8};

	return fixture_apply(k, &op);
}

int fixture_mkdir(struct tree_fixture *k, uint64_t dir, const char *name)
{
	struct fs_op op = {.kind = FS_OP_MKDIR,
			   .dir = dir,
			   .name = bytes_of_text(name),
			   .mode = 0755,
			   .uid = 7,
			   .gid = 8};

	return fixture_apply(k, &op);
}

int fixture_symlink(struct tree_fixture *k, uint64_t dir, const char *name,
		    const char *target)
{
	struct fs_op op = {.kind = FS_OP_SYMLINK,
			   .dir = dir,
			   .name = bytes_of_text(name),
			   .mode = 0777,
			   .data = bytes_of_text(target)};

	return fixture_apply(k, &op);
}

int fixture_mknod(struct tree_fixture *k, uint64_t dir, const char *name,
		  uint32_t mode, uint32_t rdev)
{
	struct fs_op op = {.kind = FS_OP_MKNOD,
			   .dir = dir,
			   .name = bytes_of_text(name),
			   .mode = mode,
			   .rdev = rdev};

	return fixture_apply(k, &op);
}

int fixture_link(struct tree_fixture *k, uint64_t ino, uint64_t dir,
		 const char *name)
{
	struct fs_op op = {.kind = FS_OP_LINK,
			   .ino = ino,
			   .dir = dir,
			   .name = bytes_of_text(name)};

	return fixture_apply(k, &op);
}

int fixture_unlink(struct tree_fixture *k, uint64_t dir, const char *name)
{
	struct fs_op op = {
		.kind = FS_OP_UNLINK, .dir = dir, .name = bytes_of_text(name)};

	return fixture_apply(k, &op);
}

int fixture_rmdir(struct tree_fixture *k, uint64_t dir, const char *name)
{
	struct fs_op op = {
		.kind = FS_OP_RMDIR, .dir = dir, .name = bytes_of_text(name)};

	return fixture_apply(k, &op);
}

int fixture_rename(struct tree_fixture *k, uint64_t dir, const char *name,
		   uint64_t new_dir, const char *new_name, uint32_t flags)
{
	struct fs_op op = {.kind = FS_OP_RENAME,
			   .dir = dir,
			   .name = bytes_of_text(name),
			   .new_dir = new_dir,
			   .new_name = bytes_of_text(new_name),
			   .flags = flags};

	return fixture_apply(k, &op);
}

static int write_bytes(struct tree_fixture *k, uint64_t ino, uint64_t offset,
		       struct bytes data, uint32_t flags)
{
	struct fs_op op = {.kind = FS_OP_WRITE,
			   .ino = ino,
			   .offset = offset,
			   .data = data,
			   .flags = flags};

	return fixture_apply(k, &op);
}

int fixture_write(struct tree_fixture *k, uint64_t ino, uint64_t offset,
		  const char *text, uint32_t flags)
{
	return write_bytes(k, ino, offset, bytes_of_text(text), flags);
}

int fixture_fill(struct tree_fixture *k, uint64_t ino, uint64_t offset,
		 size_t size, char fill, uint32_t flags)
{
	uint8_t *data = mem_alloc(size);
	int error;

	memset(data, fill, size);
	error = write_bytes(k, ino, offset, bytes_of(data, size), flags);
	mem_free(data);
	return error;
}

int fixture_set(struct tree_fixture *k, uint64_t dir, const char *name,
		const char *text)
{
	struct fs_op op = {.kind = FS_OP_SET,
			   .dir = dir,
			   .name = bytes_of_text(name),
			   .mode = 0600,
			   .uid = 7,
			   .gid = 8,
			   .data = bytes_of_text(text)};

	return fixture_apply(k, &op);
}

int fixture_truncate(struct tree_fixture *k, uint64_t ino, uint64_t size)
{
	struct fs_op op = {.kind = FS_OP_SETATTR,
			   .ino = ino,
			   .valid = FS_SET_SIZE,
			   .size = size};

	return fixture_apply(k, &op);
}

int fixture_purge(struct tree_fixture *k, uint64_t ino)
{
	struct fs_op op = {.kind = FS_OP_PURGE, .inos = {ino}, .ino_count = 1};

	return fixture_apply(k, &op);
}

uint64_t GIVEN_FILE(struct tree_fixture *k, uint64_t dir, const char *name)
{
	assert_int_equal(fixture_create(k, dir, name, FS_EXCL), 0);
	return k->result.attr.ino;
}

uint64_t GIVEN_TEXT(struct tree_fixture *k, uint64_t dir, const char *name,
		    const char *text)
{
	assert_int_equal(fixture_set(k, dir, name, text), 0);
	return k->result.attr.ino;
}

uint64_t GIVEN_DIR(struct tree_fixture *k, uint64_t dir, const char *name)
{
	assert_int_equal(fixture_mkdir(k, dir, name), 0);
	return k->result.attr.ino;
}

struct fs_attr fixture_attr(struct tree_fixture *k, uint64_t ino)
{
	struct fs_attr attr = {};

	assert_int_equal(fs_getattr(fixture_reader(k), ino, &attr), 0);
	return attr;
}

struct fs_usage fixture_usage(struct tree_fixture *k)
{
	struct fs_usage usage = {};

	assert_int_equal(fs_usage(fixture_reader(k), &usage), 0);
	return usage;
}

int64_t fixture_lookup(struct tree_fixture *k, uint64_t dir, const char *name)
{
	struct fs_attr attr;
	int rc = fs_lookup(fixture_reader(k), dir, bytes_of_text(name), &attr);

	return rc == 0 ? (int64_t)attr.ino : rc;
}

void assert_content(struct tree_fixture *k, uint64_t ino, const char *text)
{
	struct buffer out = {};

	assert_int_equal(
		fs_read(fixture_reader(k), ino, 0, 1 << 20, &out, nullptr), 0);
	assert_string_equal(buffer_text(&out), text);
	buffer_deinit(&out);
}

void assert_filled(struct tree_fixture *k, uint64_t ino, uint64_t offset,
		   size_t size, char fill)
{
	struct buffer out = {};
	size_t same = 0;

	assert_int_equal(fs_read(fixture_reader(k), ino, offset, size, &out,
				 nullptr),
			 0);
	assert_int_equal(out.size, size);
	while (same < size && out.data[same] == (uint8_t)fill) {
		same++;
	}
	assert_int_equal(same, size);
	buffer_deinit(&out);
}

void assert_sound(struct tree_fixture *k)
{
	struct buffer problem = {};
	int rc = fs_check(fixture_reader(k), &problem);

	assert_string_equal(buffer_text(&problem), "");
	assert_int_equal(rc, 0);
	buffer_deinit(&problem);
}

static bool count_key(void *context, struct bytes, struct bytes)
{
	++*(size_t *)context;
	return true;
}

size_t fixture_keys(struct tree_fixture *k, char prefix)
{
	struct bytes head = bytes_of(&prefix, 1);
	size_t count = 0;

	assert_int_equal(
		kv_scan(fixture_reader(k), head, head, count_key, &count), 0);
	return count;
}

void fixture_raise_for_gc(struct tree_fixture *k)
{
	if (k->level < FS_LEVEL_CONDITIONS) {
		k->level = FS_LEVEL_CONDITIONS;
	}
}
