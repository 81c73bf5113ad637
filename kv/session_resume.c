/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/session_resume.h"

#include <inttypes.h>
#include <poll.h>
#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/wait.h"
#include "kv/kv_internal.h"
#include "kv/members.h"

enum { EXIT_MS = 2000, EXIT_POLL_MS = 5 };

/* --- Taking over ---------------------------------------------------------- */

static void on_settled(void *context, int status, struct bytes)
{
	struct kv *kv = context;

	pthread_mutex_lock(&kv->lock);
	kv->session.void_count--;
	kv->session.has_unsettled |= status != 0;
	pthread_cond_broadcast(&kv->session.ended);
	pthread_mutex_unlock(&kv->lock);
}

/* The state has everything that the previous daemon applied
 * (raft/log/committed_file.h). So a session that it lacks has ended. */
static bool is_alive(struct kv *kv, const struct kv_resume_point *resume_point)
{
	struct session found;

	return client_session_is_renewed(kv, clock_ms()) &&
	       session_load(kv_newest(kv), resume_point->session, &found) ==
		       0 &&
	       found.owner.incarnation == kv->identity.self &&
	       resume_point->next - resume_point->low <= LIMIT_WINDOW_PROPOSALS;
}

/* On a full disk, the state may lack entries of the log. */
static uint64_t known_index(struct kv *kv)
{
	raft_index base, commit, last;

	node_log(kv->node, &base, &commit, &last);
	return commit > kv_applied(kv) ? commit : kv_applied(kv);
}

void kv_continue_session(struct kv *kv, const struct kv_session_resume *s)
{
	struct kv_resume_point *resume_point = s->resume_point;

	kv->proposals.resume_point = resume_point;
	kv->session.is_resuming = s->deadline_ms != 0;
	kv->session.opened_index = known_index(kv);
	kv->proposals.keeps_from = s->kept_session;
	rollback_inherit(kv, s);
	if (resume_point == nullptr || resume_point->session == 0) {
		return;
	}
	kv->session.renewed_ms = resume_point->renewed_ms;
	if (!is_alive(kv, resume_point)) {
		log_warn("the session of the last daemon has ended, and its "
			 "locks %s session=%" PRIu64,
			 s->kept_session != 0 ? "may come back" : "are lost",
			 (uint64_t)resume_point->session);
		resume_point->session = 0;
		return;
	}
	proposals_inherit(&kv->proposals, s, on_settled, kv);
	kv->session.continued = kv->proposals.session;
	kv->session.void_count = kv->proposals.count;
	log_info("session continued session=%" PRIu64 " unanswered=%zu",
		 kv->proposals.session, kv->session.void_count);
}

/* `so` is the consequence, for the log. */
static void on_given_up(struct kv *kv, const char *so)
{
	log_warn("the session of the last daemon is given up, %s "
		 "session=%" PRIu64,
		 so, kv->session.continued);
	node_wake(kv->node);
}

static void give_up_continued(struct kv *kv, const char *so)
{
	bool is_in_use;

	pthread_mutex_lock(&kv->lock);
	is_in_use = kv->proposals.usable &&
		    kv->proposals.session == kv->session.continued;
	if (is_in_use) {
		client_session_give_up(kv);
	}
	pthread_mutex_unlock(&kv->lock);
	if (is_in_use) {
		on_given_up(kv, so);
	}
}

/* This watches the deadline itself, because a node that has failed has no ticks.
 *
 * The deadline may suspend the session (propose.h, P7). The next session needs no new
 * opening number, because this daemon has not opened one yet. */
void kv_await_saved_results(struct kv *kv)
{
	struct proposal_list answers = TAILQ_HEAD_INITIALIZER(answers);
	bool is_suspended;

	pthread_mutex_lock(&kv->lock);
	while (kv->session.void_count > 0) {
		wait_at_most(&kv->session.ended, &kv->lock, KV_TICK_MS);
		proposals_expire(&kv->proposals, clock_ms(), &answers);
		pthread_mutex_unlock(&kv->lock);
		proposals_tell(&answers);
		pthread_mutex_lock(&kv->lock);
	}
	is_suspended = kv->session.has_unsettled &&
		       kv->proposals.keeps_from != 0 &&
		       kv->proposals.session == kv->session.continued;
	kv->session.has_unsettled = false;
	pthread_mutex_unlock(&kv->lock);
	if (is_suspended) {
		on_given_up(kv, "to learn the outcome of its changes");
	}
}

void kv_resume(struct kv *kv)
{
	pthread_mutex_lock(&kv->lock);
	kv->session.is_resuming = false;
	pthread_mutex_unlock(&kv->lock);
}

bool kv_began_under_repair(const struct kv *kv)
{
	return kv->began_under_repair;
}

void kv_give_up_session(struct kv *kv)
{
	pthread_mutex_lock(&kv->lock);
	if (kv->proposals.usable) {
		client_session_give_up(kv);
	}
	pthread_mutex_unlock(&kv->lock);
	node_wake(kv->node);
}

void kv_give_up_continued_session(struct kv *kv)
{
	give_up_continued(kv, "and its locks are lost");
}

/* A failure of the store leaves the outcome unknown. */
static void settle_from(struct kv_reader *r, raft_id self,
			struct kv_saved_result *saved)
{
	CLEANUP(buffer_deinit) struct buffer result = {};
	struct session kept;
	int rc;

	if (kept_session_load(r, saved->session, &kept) != 0 ||
	    kept.owner.incarnation != self || saved->number < kept.low) {
		return;
	}
	rc = result_load(r, saved->session, saved->number, &result);
	if (rc == 0) {
		proposals_save_result(saved, buffer_bytes(&result));
	} else if (rc == STATUS_NOT_FOUND) {
		saved->outcome = KV_NOT_APPLIED;
	}
}

/* The opening of the session in use has ended all earlier ones (session.h, SE3).
 * In a view, the session cannot be forgotten between the two reads. */
bool kv_settle(struct kv *kv, struct kv_saved_result *saved_result)
{
	uint64_t session = kv_session_in_use(kv);
	struct kv_view *view;

	if (session == 0) {
		return false;
	}
	if (session == saved_result->session) {
		give_up_continued(kv, "to learn the outcome of its changes");
		return false;
	}
	view = kv_view_open(kv);
	settle_from(&view->reader, kv->identity.self, saved_result);
	kv_view_close(kv, view);
	return true;
}

void kv_restart_resume_point(struct kv *kv,
			     struct kv_resume_point *resume_point)
{
	kv_await_saved_results(kv);
	kv_give_up_continued_session(kv);
	pthread_mutex_lock(&kv->lock);
	proposals_move_resume_point(&kv->proposals, resume_point);
	client_session_renew(kv, kv->session.renewed_ms);
	pthread_mutex_unlock(&kv->lock);
}

/* --- The history of the previous daemon ----------------------------------- */

bool kv_cluster(struct kv *kv, uint8_t cluster[16])
{
	CLEANUP(mem_release) struct node_status *status =
		mem_alloc(sizeof *status);
	bool has;

	node_status(kv->node, status);
	has = status->founded;
	if (has) {
		memcpy(cluster, status->cluster, sizeof status->cluster);
	}
	return has;
}

static bool is_only_voter(struct kv *kv)
{
	CLEANUP(mem_release) struct node_status *status =
		mem_alloc(sizeof *status);

	node_status(kv->node, status);
	return status->raft.voters == 1 && status->raft.role == RAFT_LEADER;
}

/* The id of a session is the index of its opening, and a new one follows all
 * that was ever committed. The only voter has nobody to get entries from. */
bool kv_has_regained(struct kv *kv, uint64_t index, bool *has_gone_back)
{
	uint64_t session;
	bool is_new;

	if (kv->session.opened_index >= index) {
		return kv_applied(kv) >= index;
	}
	kv_give_up_continued_session(kv);
	pthread_mutex_lock(&kv->lock);
	session = kv->proposals.session;
	is_new = session != 0 && session != kv->session.continued;
	pthread_mutex_unlock(&kv->lock);
	*has_gone_back = is_new && (session <= index || is_only_voter(kv));
	return is_new && !*has_gone_back;
}

/* --- Exiting -------------------------------------------------------------- */

static void ignore_answer(void *, int, const char *,
			  const struct member_invited *)
{
}

/* Does this node lead although another could, or is the next leader not elected
 * yet? That election may need this node's vote. */
static bool is_needed(struct kv *kv)
{
	CLEANUP(mem_release) struct node_status *status =
		mem_alloc(sizeof *status);

	node_status(kv->node, status);
	return status->raft.voters > 1 &&
	       (status->raft.role == RAFT_LEADER || status->raft.leader == 0);
}

void kv_prepare_exit(struct kv *kv)
{
	static const struct member_change transfer = {.kind = MEMBER_TRANSFER};
	CLEANUP(buffer_deinit) struct buffer problem = {};
	uint64_t until_ms;

	atomic_store(&kv->read_lease.is_declined, true);
	if (flusher_flush(kv, &problem) != 0) {
		log_warn("%s; nothing is lost", buffer_text(&problem));
	}
	if (kv_leads_quorum(kv) && is_needed(kv)) {
		(void)kv_change(kv, &transfer, ignore_answer, nullptr);
	}
	until_ms = clock_ms() + EXIT_MS;
	while ((is_needed(kv) || node_read_lease(kv->node) != 0) &&
	       clock_ms() < until_ms) {
		(void)poll(nullptr, 0, EXIT_POLL_MS);
	}
}

void kv_cancel_exit(struct kv *kv)
{
	atomic_store(&kv->read_lease.is_declined, false);
}
