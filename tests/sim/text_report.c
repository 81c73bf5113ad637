/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/text_report.h"

/* Events of one node that are this close are printed as a group. */
constexpr uint64_t TOGETHER_NS = 3 * SIM_MS;

static struct {
	FILE *out;
	int node;
	uint64_t time_ns;
} last;

void text_report_begin(FILE *out)
{
	last.out = out;
	last.node = SIM_NODES_MAX;
	last.time_ns = 0;
}

static void line(int node, const char *mark, const char *text)
{
	uint64_t now = sim_now();
	unsigned long us = (unsigned long)(now / 1000);

	if (node == last.node && now - last.time_ns < TOGETHER_NS) {
		fprintf(last.out, "%21s > %s%s\n", "", mark, text);
	} else {
		fprintf(last.out, "%6lu.%03lu.%03lu  %-5s %s%s\n", us / 1000000,
			us / 1000 % 1000, us % 1000,
			node == SIM_WORLD ? "world" : sim_name(node), mark,
			text);
	}
	last.node = node;
	last.time_ns = now;
}

void text_report_event(const struct sim_event *e)
{
	char text[640];

	switch (e->kind) {
	case SIM_EV_SENT:
	case SIM_EV_ARRIVED:
	case SIM_EV_LOST:
	case SIM_EV_DUPLICATED:
		return;
	case SIM_EV_LINK:
		snprintf(text, sizeof text, "to %s: %s",
			 e->other == SIM_WORLD ? "?" : sim_name(e->other),
			 e->text);
		line(e->node, "link ", text);
		return;
	case SIM_EV_CUT:
		line(e->node, "network: ", e->text);
		return;
	case SIM_EV_PHASE:
		line(e->node, "======== ", e->text);
		return;
	case SIM_EV_FAILED:
		line(e->node, "FAILED: ", e->text);
		return;
	case SIM_EV_CLIENT:
		line(e->node, "client ", e->text);
		return;
	case SIM_EV_LOG:
		line(e->node, "log: ", e->text);
		return;
	case SIM_EV_DISK:
	case SIM_EV_LIFE:
	case SIM_EV_CLOCK:
		line(e->node, "", e->text);
		return;
	}
}

/* The name of an incarnation's node. */
static const char *name_of(raft_id id)
{
	for (int n = 0; n < (int)sim_nodes(); n++) {
		if (sim_id(n) == id) {
			return sim_name(n);
		}
	}
	return "someone";
}

void text_report_role(int node, const struct raft_action *action)
{
	char text[160];

	snprintf(text, sizeof text, "%s in term %lu%s%s (%s)",
		 raft_role_text(action->role.role),
		 (unsigned long)action->role.term,
		 action->role.leader != 0 ? ", leader " : "",
		 action->role.leader != 0 ? name_of(action->role.leader) : "",
		 raft_reason_text(action->role.reason));
	line(node, "", text);
}
