/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/fs/mount/ops/truncate_order_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "fs/mount/hard/lock_loss.h"
#include "fs/mount/sqlite/wal_frames.h"

struct proposal proposed[PROPOSALS_MAX];
size_t proposed_count;
int outstanding;

uint64_t clock_ms(void)
{
	return 1000;
}

void kv_ref(struct kv *kv, uint64_t id)
{
	(void)kv;
	(void)id;
}

void kv_unref(struct kv *kv, uint64_t id)
{
	(void)kv;
	(void)id;
}

uint32_t kv_level(struct kv *kv)
{
	(void)kv;
	return FS_LEVEL_CONDITIONS;
}

void kv_wake(struct kv *kv)
{
	(void)kv;
}

uint64_t kv_enqueue(struct kv *kv, struct bytes operation, uint64_t deadline_ms,
		    kv_done done, void *context,
		    struct kv_saved_result *saved_result)
{
	(void)kv;
	(void)deadline_ms;
	assert_true(proposed_count < PROPOSALS_MAX);
	assert_int_equal(fs_op_decode(operation, &proposed[proposed_count].op),
			 0);
	proposed[proposed_count].saved_result = saved_result;
	proposed[proposed_count].done = done;
	proposed[proposed_count].context = context;
	return ++proposed_count;
}

/* The mount is soft, so the next five are never called. */
uint64_t kv_enqueue_in(struct kv *kv, uint64_t session, struct bytes operation,
		       uint64_t deadline_ms, kv_done done, void *context,
		       struct kv_saved_result *saved_result)
{
	(void)session;
	return kv_enqueue(kv, operation, deadline_ms, done, context,
			  saved_result);
}

int hard_patience(struct mount *m, struct hard_wait *w)
{
	(void)m;
	(void)w;
	CHECK(false);
}

bool lock_loss_of_truncation(struct mount *m, const struct handle *handle)
{
	(void)m;
	(void)handle;
	CHECK(false);
}

void locker_propose(struct locker *l, const struct locker_change *change)
{
	(void)l;
	(void)change;
	CHECK(false);
}

void request_pause(struct request *r, request_next resumed)
{
	(void)r;
	(void)resumed;
	CHECK(false);
}

void wal_frames_await(struct request *r, enum wal_access access,
		      request_next passed)
{
	(void)access;
	passed(r, 0);
}

void mount_busy(struct mount *m)
{
	(void)m;
	outstanding++;
}

void mount_done(struct mount *m)
{
	(void)m;
	outstanding--;
}

void answer(size_t nth, int status)
{
	struct fs_result result = {0};
	struct buffer encoded = {0};

	fs_result_encode(&result, &encoded);
	proposed[nth].done(proposed[nth].context, status,
			   status == 0 ? buffer_bytes(&encoded)
				       : bytes_of(NULL, 0));
	buffer_deinit(&encoded);
}

/* --- Givens --------------------------------------------------------------- */

void on_passed(struct request *r, int error)
{
	r->error = error;
}

void GIVEN_MOUNT(struct mount *m)
{
	memset(m, 0, sizeof *m);
	memset(proposed, 0, sizeof proposed);
	proposed_count = 0;
	outstanding = 0;
	handles_init(&m->handles, NULL, NULL);
}

struct handle *GIVEN_TRUNCATING(struct mount *m, uint64_t ino)
{
	struct handle *handle = handle_new(&m->handles, ino, false, 1);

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
	truncate_order_enter(r, way, on_passed);
}
