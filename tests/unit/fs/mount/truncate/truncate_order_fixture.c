/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/fs/mount/truncate/truncate_order_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "fs/mount/request/fences.h"
#include "fs/tree/records/inode.h"

struct proposal proposed[PROPOSALS_MAX];
size_t proposed_count;
int outstanding;
uint64_t file_size;
size_t loss_count;
static struct work *later;

uint64_t clock_ms(void)
{
	return 1000;
}

void kv_ref(struct kv *, uint64_t)
{
}

void kv_unref(struct kv *, uint64_t)
{
}

static struct buffer *wanted_record;

static void put_record(struct kv_batch *, struct bytes, struct bytes value)
{
	buffer_reset(wanted_record);
	buffer_append_bytes(wanted_record, value);
}

/* Each inode is a file with a hole of file_size bytes. */
static int get_record(struct kv_reader *, struct bytes, struct buffer *value)
{
	static const struct kv_batch_ops ops = {.put = put_record};
	struct inode inode = {};

	inode_init(&inode, 7, S_IFREG);
	inode.in_blocks = true;
	inode.attr.size = file_size;
	inode.attr.version = SEEN_VERSION;
	wanted_record = value;
	inode_put(&(struct kv_batch){.ops = &ops}, &inode);
	inode_deinit(&inode);
	return 0;
}

struct kv_reader *kv_newest(struct kv *)
{
	static const struct kv_reader_ops ops = {.get = get_record};
	static struct kv_reader reader = {&ops};

	return &reader;
}

void loss_report_add(enum loss_kind kind, uint64_t, int32_t)
{
	assert_int_equal(kind, LOSS_TRUNCATION);
	loss_count++;
}

void workers_submit(struct workers *, struct work *work)
{
	work->run(work);
}

void workers_submit_later(struct workers *, struct work *work)
{
	assert_null(later);
	later = work;
}

void WHEN_REPEATED(void)
{
	struct work *work = later;

	assert_non_null(work);
	later = nullptr;
	work->run(work);
}

void kv_wake(struct kv *)
{
}

uint64_t kv_enqueue(struct kv *, struct bytes operation, uint64_t, kv_done done,
		    void *context, struct kv_saved_result *saved_result)
{
	assert_true(proposed_count < PROPOSALS_MAX);
	assert_int_equal(fs_op_decode(operation, &proposed[proposed_count].op),
			 0);
	proposed[proposed_count].saved_result = saved_result;
	proposed[proposed_count].done = done;
	proposed[proposed_count].context = context;
	return ++proposed_count;
}

uint64_t kv_enqueue_in(struct kv *kv, uint64_t, struct bytes operation,
		       uint64_t deadline_ms, kv_done done, void *context,
		       struct kv_saved_result *saved_result)
{
	return kv_enqueue(kv, operation, deadline_ms, done, context,
			  saved_result);
}

uint64_t kv_deadline(struct kv *, uint64_t deadline_ms)
{
	return deadline_ms;
}

/* No lock is lost, so the locker passes each change on. */
void locker_propose(struct locker *, const struct locker_change *change)
{
	struct buffer operation = change->operation;

	(void)kv_enqueue(nullptr, buffer_bytes(&operation), KV_NO_DEADLINE,
			 change->done, change->context, change->saved_result);
	buffer_deinit(&operation);
}

bool fences_stop_truncation(struct mount *, const struct handle *)
{
	CHECK(false);
}

/* The mount is soft or stops. */
void request_pause(struct request *, request_next)
{
	CHECK(false);
}

void stages_resume(struct request *r, int result)
{
	if (result >= 0) {
		r->error = result;
	}
}

/* Each open and each request is that of another thread. */
static pid_t last_thread;

const struct fuse_ctx *fuse_req_ctx(fuse_req_t)
{
	static struct fuse_ctx caller;

	caller.pid = ++last_thread;
	return &caller;
}

void mount_busy(struct mount_common *)
{
	outstanding++;
}

void mount_done(struct mount_common *)
{
	outstanding--;
}

static void end(size_t nth, int status, int error)
{
	struct fs_result result = {.error = error};
	struct buffer encoded = {};

	fs_result_encode(&result, &encoded);
	proposed[nth].done(proposed[nth].context, status,
			   status == 0 ? buffer_bytes(&encoded)
				       : bytes_of(nullptr, 0));
	buffer_deinit(&encoded);
}

void answer(size_t nth, int status)
{
	end(nth, status, 0);
}

void refuse(size_t nth, int error)
{
	end(nth, 0, error);
}

/* --- Givens --------------------------------------------------------------- */

void GIVEN_MOUNT(struct mount *m)
{
	memset(m, 0, sizeof *m);
	m->common.config = &m->config;
	memset(proposed, 0, sizeof proposed);
	proposed_count = 0;
	outstanding = 0;
	file_size = SEEN_SIZE;
	loss_count = 0;
	handles_init(&m->handles, nullptr, nullptr);
}

struct handle *GIVEN_TRUNCATING(struct mount *m, uint64_t ino)
{
	struct handle *handle =
		handle_new(&m->handles, ino, false, ++last_thread);

	handle->deferred.seen = (struct seen_content){SEEN_VERSION, SEEN_SIZE};
	truncate_order_open(m, handle);
	return handle;
}

void enter(struct request *r, struct mount *m, struct handle *handle,
	   uint64_t ino, enum truncate_order_way way)
{
	memset(r, 0, sizeof *r);
	r->mount = m;
	r->handle = handle;
	r->ino = ino;
	r->error = NOT_PASSED;
	stages_resume(r, truncate_order_enter(r, way));
}
