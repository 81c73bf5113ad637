/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/oracle.h"

#include <string.h>

#include "fs/tree/tree.h"
#include "tests/sim/client.h"
#include "tests/sim/final_checks.h"
#include "tests/sim/hard_client.h"
#include "tests/sim/hard_history.h"
#include "tests/sim/history.h"
#include "tests/sim/leader_contact.h"
#include "tests/sim/lease_safety.h"
#include "tests/sim/lock_client.h"
#include "tests/sim/lock_history.h"
#include "tests/sim/marked_leader.h"
#include "tests/sim/name_record.h"
#include "tests/sim/quota_client.h"
#include "tests/sim/raft_invariants.h"
#include "tests/sim/registration_client.h"
#include "tests/sim/registration_history.h"
#include "tests/sim/replica_agreement.h"
#include "tests/sim/rollback_client.h"
#include "tests/sim/stat_client.h"
#include "tests/sim/takeover_client.h"
#include "tests/sim/takeover_history.h"
#include "tests/sim/undo_client.h"
#include "tests/sim/verdict_safety.h"
#include "tests/sim/vote_record.h"
#include "tests/sim/workload.h"

static oracle_watch watch_event;
static oracle_role watch_role;

void oracle_set_watch(oracle_watch watch, oracle_role role)
{
	watch_event = watch;
	watch_role = role;
}

void oracle_report_event(const struct sim_event *event)
{
	if (watch_event != nullptr) {
		watch_event(event);
	}
}

void oracle_report_roles(int node, const struct raft_out *out)
{
	for (size_t i = 0; watch_role != nullptr && i < out->count; i++) {
		if (out->actions[i].kind == RAFT_DO_ROLE) {
			watch_role(node, &out->actions[i]);
		}
	}
}

/* --- Hooks ---------------------------------------------------------------- */

static void on_begin(void)
{
	invariants_begin();
	agreement_begin();
	history_begin();
	client_begin();
	leader_contact_begin();
	final_checks_begin();
	workload_begin();
	lock_history_begin();
	lock_client_begin();
	hard_history_begin();
	hard_client_begin();
	registration_history_begin();
	registration_client_begin();
	lease_safety_begin();
	name_record_begin();
	stat_client_begin();
	verdict_safety_begin();
	marked_leader_begin();
	quota_client_begin();
	undo_client_begin();
	takeover_history_begin();
	takeover_client_begin();
}

static void on_event(const struct sim_event *event)
{
	if (event->node >= 0 && event->kind == SIM_EV_DISK &&
	    strncmp(event->text, "corruption", 10) == 0) {
		invariants_damaged(event->node);
	}
	if (event->node >= 0 && event->kind == SIM_EV_DISK &&
	    strcmp(event->text, "the disk goes back in time") == 0) {
		invariants_disk_restored(event->node);
		history_node_lost(event->node, 0);
	}
	if (event->node >= 0 && event->kind == SIM_EV_LIFE &&
	    strncmp(event->text, "wipe", 4) == 0) {
		history_node_lost(event->node, 0);
		takeover_client_unmount(event->node);
	}
	takeover_history_event(event);
	marked_leader_event(event);
	oracle_report_event(event);
}

static void on_booted(int node, const struct raft *core,
		      const struct raft_boot *boot)
{
	invariants_booted(node, core, boot);
	lease_safety_booted(node, core);
	verdict_safety_booted(node, boot);
	if (boot->repair != 0) { /* it may have met the damage in its replay */
		agreement_dropped(node, boot->applied);
	}
}

static void on_stepped(int node, const struct raft *core,
		       const struct raft_event *event, int rc,
		       const struct raft_out *out)
{
	invariants_stepped(node, core, event, rc, out);
	leader_contact_stepped(node);
	verdict_safety_stepped(node);
	lease_safety_stepped(node, core, event);
	marked_leader_stepped(node, out);
	/* The snapshot answers its calls before the core learns that it is loaded. */
	if (invariants_status(node) != nullptr &&
	    invariants_status(node)->loading) {
		takeover_history_skipped(node);
	}
	if (event->kind == RAFT_EV_SNAP_LOADED) {
		lock_history_installed(node);
		hard_history_installed(node);
		takeover_history_skipped(node);
		registration_history_installed(node);
	}
	oracle_report_roles(node, out);
}

static void on_applied(int node, const struct kv_at *at, struct bytes operation,
		       struct bytes result)
{
	struct fs_op op;

	agreement_applied(node, at, operation, result);
	/* A wrong replica may put a name of its state into an operation that all then refuse. */
	if (sim_has_feature(FEATURE_STATE_FAULTS) &&
	    fs_op_decode(operation, &op) != 0) {
		return;
	}
	lock_history_applied(at, operation, result);
	hard_history_applied(node, at, operation, result);
	takeover_history_applied(node, at, operation, result);
	registration_history_applied(node, at, operation, result);
	name_record_applied(node, at->index, operation);
	quota_client_applied(node, at, operation, result);
	undo_client_applied(node, at, operation, result);
}

static void on_session_ended(const struct kv_at *at)
{
	lock_history_session_ended(at);
	hard_history_session_ended(at);
	takeover_history_session_ended(at);
	registration_history_session_ended(at);
}

static void on_discards(int node, bool by_verdict)
{
	verdict_safety_discards(node, by_verdict);
	invariants_damaged(node);
}

static void on_up(int node)
{
	workload_up(node);
	lock_client_up(node);
	hard_client_up(node);
	takeover_client_up(node);
	registration_client_up(node);
	stat_client_up(node);
}

static bool on_busy(int node)
{
	return stat_client_busy(node) || registration_client_busy(node) ||
	       client_busy(node) || lock_client_busy(node) ||
	       hard_client_busy(node) || takeover_client_busy(node);
}

static void on_died(int node, enum sim_death why, const char *)
{
	workload_died(node);
	final_checks_died(node);
	agreement_died(node);
	leader_contact_died(node);
	lease_safety_died(node);
	stat_client_died(node, why);
	registration_client_died(node, why);
	takeover_client_died(node, why);
	verdict_safety_died(node);
	marked_leader_died(node);
	invariants_died(node);
	if (why != SIM_KILLED && why != SIM_STOPPED) {
		history_node_lost(node, invariants_durable_commit(node));
	}
}

/* A node that verdict_safety.h excuses may be unable to free its locks and its
 * registered files, and then the clients of other nodes wait too. */
static bool are_holders_done(struct buffer *problem)
{
	for (int n = 0; n < (int)sim_nodes(); n++) {
		if (sim_healed(n) && verdict_safety_excuses(n)) {
			return true;
		}
	}
	return lock_client_is_done(problem) && hard_client_is_done(problem) &&
	       takeover_client_is_done(problem) &&
	       registration_client_is_done(problem);
}

static bool on_satisfied(struct buffer *problem)
{
	return final_checks_is_done(problem) && are_holders_done(problem) &&
	       verdict_safety_is_done(problem) &&
	       marked_leader_is_done(problem);
}

static void on_end(void)
{
	lock_history_judge();
	hard_history_judge();
	history_judge();
}

static const struct sim_oracle oracle = {
	.begin = on_begin,
	.event = on_event,
	.booted = on_booted,
	.stepped = on_stepped,
	.sent = votes_sent,
	.applied = on_applied,
	.session_ended = on_session_ended,
	.dropped = agreement_dropped,
	.judged = verdict_safety_judged,
	.marked = verdict_safety_marked,
	.discards = on_discards,
	.offers = verdict_safety_offers,
	.inheritance = takeover_client_inheritance,
	.up = on_up,
	.busy = on_busy,
	.died = on_died,
	.recovery = verdict_safety_recovery,
	.satisfied = on_satisfied,
	.end = on_end,
};

const struct sim_oracle *oracle_of(const struct sim_plan *plan)
{
	return (plan->features & FEATURE_ROLLBACKS) != 0 ? &rollback_oracle
							 : &oracle;
}
