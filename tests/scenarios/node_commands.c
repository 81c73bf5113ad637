/* SPDX-License-Identifier: Apache-2.0 */
/* node_commands.c - the commands that start and stop nodes, let their time pass
 * and their disks work, or make a request to a node. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/scenarios/commands.h"

void cmd_cluster(struct stage *s, const struct words *words)
{
	struct raft_config config = {
		.heartbeat_ms = 100,
		.election_ms = 600,
		.lease_ms = 500,
		.disk_stall_ms = 3000,
		.message_bytes = 1 << 20,
		.inflight_bytes = 1 << 22,
	};
	uint32_t count = (uint32_t)number_of(s, words->word[1], 3);
	uint32_t learners =
		(uint32_t)number_of(s, option(words, "learners"), 0);
	uint32_t others = (uint32_t)number_of(s, option(words, "others"), 0);
	struct raft_members members = {};
	raft_id id;

	config.message_entries =
		(uint32_t)number_of(s, option(words, "entries"), 8);
	config.inflight_messages =
		(uint32_t)number_of(s, option(words, "inflight"), 4);
	config.uncommitted_bytes =
		number_of(s, option(words, "uncommitted"), 1 << 22);
	if (s->w != nullptr) {
		core_cluster_free(s->w);
	}
	s->w = core_cluster_new(count, &config, 1);
	s->w->watch.context = s;
	s->w->watch.event = print_event;
	s->w->watch.action = print_action_line;
	memset(s->manual, 0, sizeof(s->manual));
	for (id = 1; id <= count - others; id++) {
		if (id <= count - others - learners) {
			members.voters[members.voter_count++] = id;
		} else {
			members.learners[members.learner_count++] = id;
		}
	}
	if (learners + others > 0) {
		core_cluster_found(s->w, &members);
	}
}

void cmd_boot(struct stage *s, const struct words *words)
{
	raft_id id = node_of(s, words->word[1]);
	struct core_cluster_node *n = &s->w->node[id];
	const char *log = option(words, "log");
	const char *vote = option(words, "vote");
	const char *voters = option(words, "voters");

	core_cluster_crash(s->w, id);
	n->disk.hard.term = number_of(s, option(words, "term"), 0);
	n->disk.hard.vote = vote != nullptr ? node_of(s, vote) : 0;
	n->disk.commit = number_of(s, option(words, "commit"), 0);
	n->disk.last = 0;
	while (log != nullptr && *log != '\0') {
		struct core_cluster_entry *e = &n->disk.entry[++n->disk.last];
		char *end;

		e->term = strtoull(log, &end, 10);
		e->value = e->term * 1000 + n->disk.last;
		log = *end == ',' ? end + 1 : end;
	}
	while (!s->w->is_forked && s->w->record.committed < n->disk.commit) {
		raft_index next = s->w->record.committed + 1;

		core_cluster_record_committed(s->w, next, &n->disk.entry[next],
					      0);
	}
	if (voters != nullptr) { /* the rest are learners */
		struct raft_members *m = &n->disk.base_change.members;
		raft_id peer;

		m->voter_count = 0;
		m->learner_count = 0;
		for (peer = 1; peer <= s->w->node_count; peer++) {
			if (strchr(voters, letter(peer)) != nullptr) {
				m->voters[m->voter_count++] = peer;
			} else {
				m->learners[m->learner_count++] = peer;
			}
		}
	}
	core_cluster_start(s->w, id, true);
}

void cmd_start(struct stage *s, const struct words *words)
{
	core_cluster_start(s->w, node_of(s, words->word[1]),
			   words->word[2] != nullptr);
}

void cmd_crash(struct stage *s, const struct words *words)
{
	core_cluster_crash(s->w, node_of(s, words->word[1]));
}

void cmd_lose(struct stage *s, const struct words *words)
{
	core_cluster_lose(s->w, node_of(s, words->word[1]));
}

void cmd_fork(struct stage *s, const struct words *)
{
	s->w->is_forked = true;
}

void cmd_image(struct stage *s, const struct words *words)
{
	core_cluster_take_image(s->w, node_of(s, words->word[1]));
}

void cmd_putback(struct stage *s, const struct words *words)
{
	raft_id id = node_of(s, words->word[1]);

	core_cluster_restore_image(s->w, id);
	s->w->node[id].is_old = words->word[2] != nullptr;
}

static void clock_step(struct stage *s, raft_id id)
{
	core_cluster_step(s->w, id, (struct raft_event){.kind = RAFT_EV_CLOCK});
	CHECK(raft_deadline(s->w->node[id].core) > s->w->node[id].now);
}

void cmd_timeout(struct stage *s, const struct words *words)
{
	raft_id id = node_of(s, words->word[1]);
	struct core_cluster_node *n = &s->w->node[id];
	raft_ms due = raft_deadline(n->core);

	if (due == UINT64_MAX) {
		fprintf(s->out, "%c waits for nothing\n", letter(id));
		return;
	}
	if (n->now < due) {
		n->now = due;
	}
	clock_step(s, id);
}

static void let_pass(struct stage *s, raft_id id, raft_ms ms)
{
	struct core_cluster_node *n = &s->w->node[id];
	raft_ms end = n->now + ms;

	while (n->up && raft_deadline(n->core) <= end) {
		if (n->now < raft_deadline(n->core)) {
			n->now = raft_deadline(n->core);
		}
		clock_step(s, id);
	}
	n->now = end;
}

void cmd_wait(struct stage *s, const struct words *words)
{
	let_pass(s, node_of(s, words->word[1]),
		 number_of(s, words->word[2], 0));
}

void cmd_pass(struct stage *s, const struct words *words)
{
	raft_id id;

	for (id = 1; id <= s->w->node_count; id++) {
		let_pass(s, id, number_of(s, words->word[1], 0));
	}
}

static bool disk_works(struct stage *s, raft_id id)
{
	if (s->manual[id]) {
		return false;
	}
	if (s->w->node[id].load_due) {
		core_cluster_load(s->w, id, false);
		return true;
	}
	return core_cluster_save(s->w, id);
}

void disks_work(struct stage *s)
{
	bool busy = s->w != nullptr;

	while (busy) {
		raft_id id;

		busy = false;
		for (id = 1; id <= s->w->node_count; id++) {
			busy |= disk_works(s, id);
		}
	}
}

void cmd_manual(struct stage *s, const struct words *words)
{
	s->manual[node_of(s, words->word[1])] = true;
}

void cmd_auto(struct stage *s, const struct words *words)
{
	s->manual[node_of(s, words->word[1])] = false;
}

void cmd_save(struct stage *s, const struct words *words)
{
	raft_id id = node_of(s, words->word[1]);
	uint64_t count = number_of(s, words->word[2], 1);

	while (count-- > 0) {
		if (!core_cluster_save(s->w, id)) {
			s->error = "nothing to save";
		}
	}
}

void cmd_load(struct stage *s, const struct words *words)
{
	raft_id id = node_of(s, words->word[1]);

	if (s->w->node[id].load_due) {
		core_cluster_load(s->w, id, words->count > 2);
	} else {
		s->error = "nothing to load";
	}
}

void cmd_propose(struct stage *s, const struct words *words)
{
	print_refusal(s, core_cluster_propose(
				 s->w, node_of(s, words->word[1]),
				 number_of(s, words->word[2], 1),
				 (uint32_t)number_of(s,
						     words->count > 3
							     ? words->word[3]
							     : nullptr,
						     10)));
}

void cmd_forward(struct stage *s, const struct words *words)
{
	raft_id origin = node_of(s, words->word[1]);
	raft_id leader =
		node_of(s, words->count > 2 ? words->word[2] : nullptr);
	const char *count = words->count > 3 ? words->word[3] : nullptr;

	print_refusal(s, core_cluster_forward(s->w, leader, origin,
					      number_of(s, count, 1), 10));
}

void cmd_lease(struct stage *s, const struct words *words)
{
	core_cluster_lease(s->w, node_of(s, words->word[1]), true, true);
}

void cmd_revoke(struct stage *s, const struct words *words)
{
	core_cluster_lease(s->w, node_of(s, words->word[1]), false, true);
}

void cmd_read(struct stage *s, const struct words *words)
{
	uint64_t ticket;

	print_refusal(s, core_cluster_read(s->w, node_of(s, words->word[1]),
					   words->count > 2, &ticket));
}

/* It names no acked index, so only other messages tell a node what it has lost. */
static struct raft_greeting greeting_of(const struct core_cluster_node *n)
{
	struct raft_status status;

	raft_status(n->core, &status);
	return (struct raft_greeting){
		.term = status.term,
		.last = {raft_term_at(n->core, status.last), status.last},
		.members_index = status.members_index,
	};
}

void cmd_link(struct stage *s, const struct words *words)
{
	struct raft_event ev = {.kind = RAFT_EV_LINK};

	ev.link.peer = node_of(s, words->word[2]);
	ev.link.up = words->count > 3 && strcmp(words->word[3], "up") == 0;
	if (ev.link.up && s->w->node[ev.link.peer].up) {
		ev.link.greeting = greeting_of(&s->w->node[ev.link.peer]);
	}
	core_cluster_step(s->w, node_of(s, words->word[1]), ev);
}

void cmd_applied(struct stage *s, const struct words *words)
{
	core_cluster_apply_report(s->w, node_of(s, words->word[1]));
}

void cmd_compact(struct stage *s, const struct words *words)
{
	core_cluster_compact(s->w, node_of(s, words->word[1]),
			     number_of(s, words->word[2], 1));
}

void cmd_status(struct stage *s, const struct words *words)
{
	raft_id id;

	for (id = 1; id <= s->w->node_count; id++) {
		if (words->count == 1 || node_of(s, words->word[1]) == id) {
			print_status(s, &s->w->node[id]);
		}
	}
}

void cmd_log(struct stage *s, const struct words *words)
{
	raft_id id;

	for (id = 1; id <= s->w->node_count; id++) {
		if (words->count == 1 || node_of(s, words->word[1]) == id) {
			print_node_log(s, &s->w->node[id]);
		}
	}
}
