/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/client_session.h"

#include <inttypes.h>

#include "base/log.h"
#include "kv/apply/command.h"
#include "kv/kv_internal.h"

/* Without an answer, an opening is proposed again after this time. */
enum { OPEN_AGAIN_MS = 2000 };

/* --- Opening and ending --------------------------------------------------- */

bool client_session_wants_open(const struct kv *kv, uint64_t now)
{
	return !kv->closing && !kv->proposals.usable &&
	       (!kv->session.is_open_offered ||
		now - kv->session.open_offered_ms >= OPEN_AGAIN_MS);
}

struct entry *client_session_take_open(struct kv *kv, uint64_t now)
{
	struct session_owner owner = {
		.incarnation = kv->identity.self,
		.boot = kv->identity.boot,
		.opening = kv->session.opening,
	};

	kv->session.is_open_offered = true;
	kv->session.open_offered_ms = now;
	if (kv->session.awaited_ms == 0) {
		kv->session.awaited_ms = now;
	}
	return command_open(&owner, kv->proposals.has_gone_back
					    ? 0
					    : kv->proposals.keeps_from);
}

bool client_session_is_late(const struct kv *kv, uint64_t now)
{
	return kv->session.awaited_ms != 0 && !kv->closing &&
	       now >= kv->session.awaited_ms + kv_progress_interval_ms(kv);
}

static bool is_wanted(const struct kv *kv, const struct session_owner *owner)
{
	return owner->incarnation == kv->identity.self &&
	       owner->boot == kv->identity.boot &&
	       owner->opening == kv->session.opening;
}

static void want_next(struct client_session *s)
{
	s->opening++;
	s->is_open_offered = false;
}

void client_session_on_opened(struct kv *kv, uint64_t session,
			      const struct session_owner *owner,
			      struct proposal_list *answers)
{
	if (!is_wanted(kv, owner) || session == kv->proposals.session) {
		return;
	}
	/* A damaged state can lack the last session, and then reports no end. */
	if (kv->proposals.session != 0) {
		pthread_cond_broadcast(&kv->session.ended);
		proposals_lost(&kv->proposals, answers);
	}
	kv->rollback.has_past = true;
	kv->session.awaited_ms = 0;
	client_session_renew(kv, clock_ms());
	proposals_open(&kv->proposals, session);
	barriers_session_opened(&kv->barriers);
	kv->session.is_alive_urgent = true;
	log_info("session opened session=%" PRIu64, session);
}

void client_session_on_ended(struct kv *kv)
{
	/* If the session was given up, the next opening is already wanted. */
	if (kv->proposals.usable) {
		want_next(&kv->session);
	}
	pthread_cond_broadcast(&kv->session.ended);
	log_info("session ended session=%" PRIu64, kv->proposals.session);
}

void client_session_give_up(struct kv *kv)
{
	proposals_suspend(&kv->proposals);
	want_next(&kv->session);
}

void client_session_on_outdated(struct kv *kv,
				const struct session_owner *owner,
				uint64_t later_boot)
{
	if (is_wanted(kv, owner)) {
		kv->identity.boot = later_boot + 1;
		kv->session.is_open_offered = false;
	}
}

/* --- Time ----------------------------------------------------------------- */

void client_session_renew(struct kv *kv, uint64_t renewed_ms)
{
	kv->session.renewed_ms = renewed_ms;
	if (kv->proposals.resume_point != nullptr) {
		kv->proposals.resume_point->renewed_ms = renewed_ms;
	}
}

bool client_session_is_renewed(const struct kv *kv, uint64_t now)
{
	return kv_elapsed(kv->session.renewed_ms, now) <
	       kv->session_ms - kv->session_ms / 5;
}

bool client_session_tick(struct kv *kv, uint64_t now, bool leads_quorum)
{
	if (leads_quorum) {
		client_session_renew(kv, now);
	}
	if (!kv->proposals.usable || client_session_is_renewed(kv, now)) {
		return false;
	}
	client_session_give_up(kv);
	return true;
}
