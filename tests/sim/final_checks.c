/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/final_checks.h"

#include <errno.h>
#include <string.h>

#include "kv/apply/record.h"
#include "tests/sim/raft_invariants.h"
#include "tests/sim/replica_agreement.h"
#include "tests/sim/verdict_safety.h"
#include "tests/sim/workload.h"

enum { PROOFS = 2 }; /* successful calls needed, per kind and node */

/* What the current life of a node has passed in the recovery phase. */
struct proof {
	unsigned changes, strict, fresh;
	raft_index audited;
};

static struct {
	struct proof of[SIM_NODES_MAX];
} proofs;

void final_checks_begin(void)
{
	memset(&proofs, 0, sizeof proofs);
}

void final_checks_died(int node)
{
	proofs.of[node] = (struct proof){};
}

/* --- P1 ------------------------------------------------------------------- */

static bool is_checked(int node)
{
	return sim_healed(node) && !verdict_safety_excuses(node);
}

static bool is_served(int node)
{
	const struct proof *p = &proofs.of[node];

	return p->changes >= PROOFS && p->strict >= PROOFS &&
	       p->fresh >= PROOFS;
}

bool final_checks_is_given(void)
{
	for (int n = 0; n < (int)sim_nodes(); n++) {
		if (is_checked(n) && !is_served(n)) {
			return false;
		}
	}
	return true;
}

static void be_served(struct client *c)
{
	struct proof *p = &proofs.of[c->node];
	struct operation what = {.object = workload_register(),
				 .kind = LINEAR_READ};

	if (p->changes < PROOFS) {
		what.kind = LINEAR_SET;
		p->changes += client_change(c, what);
	} else if (p->strict < PROOFS) {
		what.reads = KV_READS_STRICT;
		p->strict += client_read(c, what);
	} else {
		what.reads = KV_READS_FRESH;
		p->fresh += client_read(c, what);
	}
}

/* --- P2, P3 --------------------------------------------------------------- */

/* Check one name (history.h, H5). */
static void audit_name(int node, unsigned object, unsigned cell,
		       struct kv_reader *r)
{
	const char *name = history_object_of(object)->name[cell];
	struct buffer expected = {};
	struct buffer found = {};
	bool exists = history_expected(object, cell, &expected);
	int rc = client_look(r, name, &found);

	if ((exists && rc != 0) || (!exists && rc != -ENOENT) ||
	    (exists &&
	     !bytes_equal(buffer_bytes(&expected), buffer_bytes(&found)))) {
		sim_fail("H5 %s: %s is not what the acknowledged changes "
			 "made of it",
			 sim_name(node), name);
	}
	buffer_deinit(&expected);
	buffer_deinit(&found);
}

static void audit_view(int node, struct kv_reader *r)
{
	bool compared;

	for (unsigned o = 0; o < history_objects(); o++) {
		for (unsigned i = 0; i < history_object_of(o)->cells; i++) {
			audit_name(node, o, i, r);
		}
	}
	proofs.of[node].audited = agreement_compare(node, r, &compared);
	mark_hit(MARK_AUDITS);
}

/* Check P3, at most once for each index. The expected content is known only if
 * no other node has applied more than this one. */
static void audit(struct client *c)
{
	uint64_t began_ns = sim_now();
	struct applied applied;
	struct kv_view *view;
	int was;

	if (!client_enter(c)) {
		return;
	}
	view = kv_view_open(sim_kv(c->node));
	was = sim_enter(SIM_WORLD);
	if (!sim_was_wrong(c->node, began_ns) &&
	    applied_load(&view->reader, &applied) == 0 &&
	    applied.index > proofs.of[c->node].audited &&
	    applied.index >= agreement_last()) {
		audit_view(c->node, &view->reader);
	}
	sim_leave(was);
	kv_view_close(sim_kv(c->node), view);
	client_leave(c);
}

void final_checks_step(struct client *c)
{
	if (!is_checked(c->node)) {
		return;
	}
	if (!is_served(c->node)) {
		be_served(c);
	} else if (final_checks_is_given() && workload_rests()) {
		audit(c);
	}
}

/* --- The verdict ---------------------------------------------------------- */

static bool is_settled(int node, struct buffer *problem)
{
	const struct raft_status *s = invariants_status(node);
	const struct proof *p = &proofs.of[node];

	if (sim_state(node) != SIM_UP || s == nullptr) {
		buffer_printf(problem, "%s is not up", sim_name(node));
	} else if (!is_served(node)) {
		buffer_printf(problem,
			      "%s is not served: %u changes, %u strict reads, "
			      "%u fresh ones (term %lu, commit %lu of %lu)",
			      sim_name(node), p->changes, p->strict, p->fresh,
			      (unsigned long)s->term, (unsigned long)s->commit,
			      (unsigned long)s->last);
	} else if (s->commit != invariants_committed() ||
		   s->last != s->commit) {
		buffer_printf(problem, "%s has committed %lu of %lu, %lu is",
			      sim_name(node), (unsigned long)s->commit,
			      (unsigned long)s->last,
			      (unsigned long)invariants_committed());
	} else if (p->audited != s->commit) {
		buffer_printf(problem, "%s was audited at %lu of %lu",
			      sim_name(node), (unsigned long)p->audited,
			      (unsigned long)s->commit);
	} else {
		return true;
	}
	return false;
}

bool final_checks_is_done(struct buffer *problem)
{
	for (int n = 0; n < (int)sim_nodes(); n++) {
		if (is_checked(n) && !is_settled(n, problem)) {
			return false;
		}
	}
	if (!workload_rests()) {
		buffer_printf(problem, "a change is not answered");
		return false;
	}
	return true;
}
