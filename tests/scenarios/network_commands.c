/* SPDX-License-Identifier: Apache-2.0 */
/* network_commands.c - the commands for what is on its way between nodes:
 * messages and snapshots. */
#include <stdio.h>
#include <string.h>

#include "tests/scenarios/commands.h"

enum { DELIVERIES_MAX = 20000 };

/* The nth message of a link, or nullptr. */
static struct core_cluster_message **find(struct stage *s, raft_id from,
					  raft_id to, uint64_t nth)
{
	struct core_cluster_message **at = &s->w->messages;

	for (; *at != nullptr; at = &(*at)->next) {
		if (from != 0 &&
		    ((*at)->msg.from != from || (*at)->msg.to != to)) {
			continue;
		}
		if (--nth == 0) {
			return at;
		}
	}
	return nullptr;
}

static void deliver_at(struct stage *s, struct core_cluster_message **at)
{
	struct core_cluster_message *m = *at;

	core_cluster_take(s->w, at);
	core_cluster_deliver(s->w, m);
	disks_work(s);
}

void cmd_deliver(struct stage *s, const struct words *words)
{
	bool deliver = strcmp(words->word[0], "deliver") == 0;
	bool copy = strcmp(words->word[0], "copy") == 0;
	const char *nth = words->count > 2 ? words->word[2] : nullptr;
	raft_id from = 0, to = 0;
	struct core_cluster_message **at;
	uint64_t count = 0, n;

	if (words->count > 1 && !link_of(s, words->word[1], &from, &to)) {
		s->error = "not a link";
		return;
	}
	if (nth == nullptr && from != 0) { /* what is there now */
		while (find(s, from, to, count + 1) != nullptr) {
			count++;
		}
	} else {
		count = nth != nullptr ? 1 : DELIVERIES_MAX;
	}
	for (n = 0; n < count; n++) {
		at = find(s, from, to,
			  nth != nullptr ? number_of(s, nth + 1, 1) : 1);
		if (at == nullptr) {
			if (nth != nullptr) {
				s->error = "no such message";
			}
			return;
		}
		if (deliver) {
			deliver_at(s, at);
		} else if (copy) {
			core_cluster_copy(s->w, *at);
		} else {
			struct core_cluster_message *m = *at;

			core_cluster_take(s->w, at);
			core_cluster_message_free(m);
		}
	}
}

void cmd_cut(struct stage *s, const struct words *words)
{
	raft_id a, b;

	if (link_of(s, words->word[1], &a, &b)) {
		s->w->cut[a][b] = true;
		return;
	}
	a = node_of(s, words->word[1]);
	b = node_of(s, words->word[2]);
	s->w->cut[a][b] = s->w->cut[b][a] = true;
}

void cmd_heal(struct stage *s, const struct words *)
{
	memset(s->w->cut, 0, sizeof(s->w->cut));
}

void cmd_messages(struct stage *s, const struct words *)
{
	const struct core_cluster_message *m;

	for (m = s->w->messages; m != nullptr; m = m->next) {
		fprintf(s->out, "%c -> %c ", letter(m->msg.from),
			letter(m->msg.to));
		print_message(s->out, &m->msg);
	}
}

void cmd_elect(struct stage *s, const struct words *words)
{
	static char deliver[] = "deliver";
	struct words all = {.count = 1, .word = {deliver}};

	s->quiet = true;
	cmd_timeout(s, words);
	disks_work(s);
	cmd_deliver(s, &all);
}

void cmd_snap(struct stage *s, const struct words *words)
{
	struct core_cluster_snapshot **at = &s->w->snapshots;
	const char *how = words->count > 2 ? words->word[2] : "";
	raft_id from, to;

	if (!link_of(s, words->word[1], &from, &to)) {
		s->error = "not a link";
		return;
	}
	while (*at != nullptr && ((*at)->from != from || (*at)->to != to)) {
		at = &(*at)->next;
	}
	if (*at == nullptr) {
		s->error = "no such snapshot";
	} else if (strcmp(how, "copy") == 0) {
		core_cluster_snap_copy(s->w, *at);
	} else if (strcmp(how, "drop") == 0) {
		core_cluster_snap_drop(s->w, at);
	} else {
		core_cluster_snap_deliver(s->w, at);
	}
}
