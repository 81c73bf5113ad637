/* SPDX-License-Identifier: Apache-2.0 */
/* The calls of kv.h about threads and processes, for fake_kv.c. The fake has no
 * event loop, and its state is lost when the process exits. */
#include <string.h>

#include "kv/kv.h"

uint64_t kv_enqueue(struct kv *kv, struct bytes operation, uint64_t deadline_ms,
		    kv_done done, void *context,
		    struct kv_saved_result *saved_result)
{
	(void)saved_result;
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

uint64_t kv_rollback_count(struct kv *kv)
{
	(void)kv;
	return 0;
}

void kv_keep_sessions(struct kv *kv, uint64_t first)
{
	(void)kv;
	(void)first;
}

bool kv_settle(struct kv *kv, struct kv_saved_result *saved_result)
{
	(void)kv;
	(void)saved_result;
	return true;
}

void kv_expire(struct kv *kv, uint64_t number)
{
	kv_interrupt(kv, number);
}

uint64_t kv_deadline(struct kv *kv, uint64_t deadline_ms)
{
	(void)kv;
	return deadline_ms;
}

bool kv_has_run(struct kv *kv, uint64_t within_ms)
{
	(void)kv;
	(void)within_ms;
	return true;
}

void kv_drive(struct kv *kv)
{
	(void)kv;
}

void kv_wake(struct kv *kv)
{
	(void)kv;
}

void kv_await_saved_results(struct kv *kv)
{
	(void)kv;
}

void kv_resume(struct kv *kv)
{
	(void)kv;
}

bool kv_began_under_repair(const struct kv *kv)
{
	(void)kv;
	return false;
}

bool kv_cluster(struct kv *kv, uint8_t cluster[16])
{
	(void)kv;
	memset(cluster, 0, 16);
	return false;
}

bool kv_has_regained(struct kv *kv, uint64_t index, bool *has_gone_back)
{
	(void)kv;
	(void)index;
	*has_gone_back = false;
	return true;
}

void kv_give_up_session(struct kv *kv)
{
	(void)kv;
}

void kv_give_up_continued_session(struct kv *kv)
{
	(void)kv;
}

void kv_restart_resume_point(struct kv *kv,
			     struct kv_resume_point *resume_point)
{
	(void)kv;
	(void)resume_point;
}

void kv_prepare_exit(struct kv *kv)
{
	(void)kv;
}

void kv_cancel_exit(struct kv *kv)
{
	(void)kv;
}

void kv_set_user(struct kv *kv, const struct kv_user *user)
{
	(void)kv;
	(void)user;
}
