/* SPDX-License-Identifier: Apache-2.0 */
/* member_commands.c - the commands that change the members or the leader. */
#include <string.h>

#include "tests/scenarios/commands.h"

/* "ABC" */
static uint32_t list_of(struct stage *s, const char *letters, raft_id *list)
{
	uint32_t count = 0;

	for (; letters != nullptr && *letters != '\0'; letters++) {
		list[count++] = node_of(s, letters);
	}
	return count;
}

void cmd_change(struct stage *s, const struct words *words)
{
	struct raft_members m = {};

	m.voter_count = list_of(s, option(words, "voters"), m.voters);
	m.outgoing_count = list_of(s, option(words, "outgoing"), m.outgoing);
	m.learner_count = list_of(s, option(words, "learners"), m.learners);
	print_refusal(s, core_cluster_change(s->w, node_of(s, words->word[1]),
					     &m));
}

void cmd_leave(struct stage *s, const struct words *words)
{
	raft_id id = node_of(s, words->word[1]);
	struct raft_members m = *raft_members(s->w->node[id].core);

	m.outgoing_count = 0;
	memset(m.outgoing, 0, sizeof(m.outgoing));
	print_refusal(s, core_cluster_change(s->w, id, &m));
}

void cmd_transfer(struct stage *s, const struct words *words)
{
	raft_id target = words->count > 2 ? node_of(s, words->word[2]) : 0;

	print_refusal(s, core_cluster_transfer(s->w, node_of(s, words->word[1]),
					       target));
}

void cmd_members(struct stage *s, const struct words *words)
{
	struct raft_status st;
	raft_id id;

	for (id = 1; id <= s->w->node_count; id++) {
		if (!s->w->node[id].up ||
		    (words->count > 1 && node_of(s, words->word[1]) != id)) {
			continue;
		}
		raft_status(s->w->node[id].core, &st);
		fprintf(s->out, "%c members of %llu:", letter(id),
			(ull)st.members_index);
		print_members(s->out, raft_members(s->w->node[id].core));
	}
}
