/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/rollback.h"

#include <inttypes.h>
#include <sys/param.h>

#include "base/log.h"
#include "kv/kv_internal.h"

/* A machine can go back to the same image many times, so the openings count on from a
 * multiple of the log index (RB4). Even that repeats if no acknowledgment has left the machine
 * in between. The nanosecond at which it learns of the rollback then tells the times apart. */
static uint64_t openings_before(raft_index index)
{
	enum { OPENINGS_PER_INDEX = 1 << 16 };

	return index * OPENINGS_PER_INDEX +
	       clock_wall_ns() % (OPENINGS_PER_INDEX - 1);
}

/* index belongs to the forgotten time. Lock held. */
static void drop_session(struct kv *kv, raft_index index,
			 struct proposal_list *answers)
{
	struct client_session *s = &kv->session;

	log_warn("this node has gone back in time while it was running: its "
		 "locks are lost, and its changes in flight fail "
		 "session=%" PRIu64 " changes=%zu",
		 kv->proposals.session, kv->proposals.count);
	kv->rollback.count++;
	proposals_went_back(&kv->proposals, answers);
	s->opening =
		MAX(s->opening + 1, s->first_opening + openings_before(index));
	s->is_open_offered = false;
	pthread_cond_broadcast(&s->ended);
}

void rollback_on_loss(void *context, raft_index lost)
{
	struct proposal_list answers = TAILQ_HEAD_INITIALIZER(answers);
	struct kv *kv = context;

	if (!kv->rollback.has_past) {
		return;
	}
	pthread_mutex_lock(&kv->lock);
	drop_session(kv, lost, &answers);
	pthread_mutex_unlock(&kv->lock);
	proposals_tell(&answers);
}

void rollback_check_result(struct kv *kv, const struct apply_event *e,
			   struct proposal_list *answers)
{
	if (e->session == kv->proposals.session &&
	    proposals_is_foreign(&kv->proposals, e->number, e->operation,
				 e->is_copy)) {
		drop_session(kv, e->index, answers);
	}
}

void rollback_check_session(struct kv *kv, const struct session *s,
			    struct proposal_list *answers)
{
	if (s->id == kv->proposals.session && s->low > kv->proposals.low) {
		drop_session(kv, kv->applier.applied.index, answers);
	}
}

void rollback_inherit(struct kv *kv, const struct kv_session_resume *s)
{
	kv->rollback.has_past = s->deadline_ms != 0;
	if (s->resume_point == nullptr ||
	    s->resume_point->next != KV_RESUME_WENT_BACK) {
		return;
	}
	s->resume_point->session = 0;
	kv->proposals.has_gone_back = true;
	for (size_t i = 0; i < s->saved_result_count; i++) {
		if (s->saved_results[i]->outcome != KV_APPLIED) {
			proposals_save_unknown(s->saved_results[i]);
		}
	}
}

uint64_t kv_rollback_count(struct kv *kv)
{
	return kv->rollback.count;
}
