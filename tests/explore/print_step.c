/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/explore/print_step.h"

#include "tests/explore/packet.h"
#include "tests/scenarios/print.h"

static void print_log(FILE *out, uint64_t log, raft_index last)
{
	raft_index i;

	if (last == 0) {
		fprintf(out, " empty");
	}
	for (i = 1; i <= last; i++) {
		fprintf(out, " %llu:T%u", (ull)i, log_term(log, i));
	}
}

static void print_delivery(const struct model *m, char who, uint32_t choice)
{
	const struct packet *p = packet_at(m, choice & CHOICE_PACKET);

	fprintf(m->say, "%c hears %c%s: ", who, letter(p->msg.from),
		(choice & CHOICE_LATE) ? ", its promise over" : "");
	if (p->msg.kind == RAFT_MSG_NONE) {
		fprintf(m->say, "it is in T%llu, its log ends at (%llu,%llu)\n",
			(ull)p->msg.term, (ull)p->msg.pos.term,
			(ull)p->msg.pos.index);
	} else {
		print_message(m->say, &p->msg);
	}
	if (p->msg.acked_index.id != 0) {
		fprintf(m->say,
			"    %c had acknowledged (%llu,%llu) in "
			"T%llu\n",
			letter(p->msg.acked_index.id),
			(ull)p->msg.acked_index.pos.term,
			(ull)p->msg.acked_index.pos.index,
			(ull)p->msg.acked_index.term);
	}
}

void print_choice(const struct model *m, raft_id node, uint32_t choice)
{
	char who = letter(node);

	if ((choice & CHOICE_COPY) != 0) {
		fprintf(m->say, "%c's disk is copied; ", who);
	}
	switch (choice_kind(choice)) {
	case CHOICE_DELIVER:
		print_delivery(m, who, choice);
		break;
	case CHOICE_TIMEOUT:
		fprintf(m->say, "%c has heard no leader for long\n", who);
		break;
	case CHOICE_HEARTBEAT:
		fprintf(m->say, "%c sends a heartbeat\n", who);
		break;
	case CHOICE_RESIGN:
		fprintf(m->say, "%c has no answers for long\n", who);
		break;
	case CHOICE_PROPOSE:
		fprintf(m->say, "%c takes a proposal\n", who);
		break;
	case CHOICE_SAVE:
		fprintf(m->say, "%c's disk takes the oldest save\n", who);
		break;
	case CHOICE_CRASH:
		fprintf(m->say, "%c crashes and starts again\n", who);
		break;
	case CHOICE_PASS:
		fprintf(m->say, "%c goes on\n", who);
		break;
	case CHOICE_BACK:
		fprintf(m->say, "%c starts again from the copy of its disk\n",
			who);
		break;
	case CHOICE_EXPIRE:
		fprintf(m->say, "%c no longer waits for the other voters\n",
			who);
		break;
	case CHOICE_DAMAGE:
		fprintf(m->say, "%c loses its log and starts under repair\n",
			who);
		break;
	case CHOICE_RELAPSE:
		fprintf(m->say,
			"%c crashes before the end of its repair is durable\n",
			who);
		break;
	case CHOICE_GREET:
	case CHOICE_NONE:
		break;
	}
	if ((choice & CHOICE_CUT) != 0) {
		fprintf(m->say, "    and crashes before its save is durable\n");
	}
}

void print_action(const struct model *m, const struct raft_action *action)
{
	if (m->say == nullptr) {
		return;
	}
	switch (action->kind) {
	case RAFT_DO_SEND:
		if (action->send.kind == RAFT_PREVOTE && !m->bounds.prevotes) {
			break;
		}
		fprintf(m->say, "    to %c%s: ", letter(action->send.to),
			action->after > m->core->saves.durable ? ", once saved"
							       : "");
		print_message(m->say, &action->send);
		break;
	case RAFT_DO_ROLE:
		fprintf(m->say, "    is %s in T%llu: %s\n",
			raft_role_text(action->role.role),
			(ull)action->role.term,
			raft_reason_text(action->role.reason));
		break;
	case RAFT_DO_APPLY:
		fprintf(m->say, "    commits up to %llu\n",
			(ull)action->apply.last);
		break;
	default:
		break;
	}
}

void print_save(const struct model *m, const struct pending *p)
{
	if (m->say == nullptr) {
		return;
	}
	fprintf(m->say, "    to save: T%llu vote %c, log", (ull)p->hard.term,
		letter(p->hard.vote));
	print_log(m->say, p->log, p->last);
	fprintf(m->say, "\n");
}

void print_durable(const struct model *m)
{
	const struct disk *d = &m->rest.disk;

	if (m->say == nullptr) {
		return;
	}
	fprintf(m->say, "    on disk: T%llu vote %c, log", (ull)d->hard.term,
		letter(d->hard.vote));
	print_log(m->say, d->log, d->last);
	fprintf(m->say, "\n");
}
