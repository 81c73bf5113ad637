/* SPDX-License-Identifier: Apache-2.0 */
/* The calls of kv.h about threads and processes, for fake_kv.c. The fake has no
 * event loop, and its state is lost when the process exits. */
#include <string.h>

#include "kv/kv.h"

uint64_t kv_enqueue(struct kv *kv, struct bytes operation, uint64_t deadline_ms,
		    kv_done done, void *context, struct kv_saved_result *)
{
	return kv_propose(kv, operation, deadline_ms, done, context);
}

/* Its one session never ends. */
uint64_t kv_enqueue_in(struct kv *kv, uint64_t session, struct bytes operation,
		       uint64_t deadline_ms, kv_done done, void *context,
		       struct kv_saved_result *saved_result)
{
	CHECK(session == kv_session(kv));
	return kv_enqueue(kv, operation, deadline_ms, done, context,
			  saved_result);
}

uint64_t kv_session_in_use(struct kv *kv)
{
	return kv_session(kv);
}

uint64_t kv_rollback_count(struct kv *)
{
	return 0;
}

void kv_keep_sessions(struct kv *, uint64_t)
{
}

bool kv_settle(struct kv *, struct kv_saved_result *)
{
	return true;
}

void kv_expire(struct kv *kv, uint64_t number)
{
	kv_interrupt(kv, number);
}

uint64_t kv_deadline(struct kv *, uint64_t deadline_ms)
{
	return deadline_ms;
}

bool kv_has_run(struct kv *, uint64_t)
{
	return true;
}

void kv_drive(struct kv *)
{
}

void kv_wake(struct kv *)
{
}

void kv_await_saved_results(struct kv *)
{
}

void kv_resume(struct kv *)
{
}

bool kv_began_under_repair(const struct kv *)
{
	return false;
}

bool kv_cluster(struct kv *, uint8_t cluster[16])
{
	memset(cluster, 0, 16);
	return false;
}

bool kv_has_regained(struct kv *, uint64_t, bool *has_gone_back)
{
	*has_gone_back = false;
	return true;
}

void kv_give_up_session(struct kv *)
{
}

void kv_give_up_continued_session(struct kv *)
{
}

void kv_restart_resume_point(struct kv *, struct kv_resume_point *)
{
}

void kv_prepare_exit(struct kv *)
{
}

void kv_cancel_exit(struct kv *)
{
}

void kv_set_user(struct kv *, const struct kv_user *)
{
}
