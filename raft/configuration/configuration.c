/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/configuration/configuration.h"

#include <stdlib.h>
#include <string.h>

/* --- Finding members ------------------------------------------------------ */

bool config_votes_new(const struct wire_member *m)
{
	return m->standing == WIRE_VOTER || m->standing == WIRE_INCOMING;
}

static bool votes_old(const struct wire_member *m)
{
	return m->standing == WIRE_VOTER || m->standing == WIRE_OUTGOING;
}

static size_t count_of(const struct wire_config *c,
		       bool (*is)(const struct wire_member *m))
{
	size_t count = 0;

	for (size_t i = 0; i < c->count; i++) {
		count += is(&c->members[i]) ? 1 : 0;
	}
	return count;
}

size_t config_voter_count(const struct wire_config *c)
{
	return count_of(c, config_votes_new);
}

static bool is_marked(const struct wire_member *m)
{
	return m->avoids_leading;
}

bool config_has_marks(const struct wire_config *c)
{
	return count_of(c, is_marked) > 0;
}

const struct wire_member *config_of(const struct wire_config *c, raft_id id)
{
	for (size_t i = 0; id != 0 && i < c->count; i++) {
		if (c->members[i].id == id) {
			return &c->members[i];
		}
	}
	return nullptr;
}

const struct wire_member *config_named(const struct wire_config *c,
				       const char *name)
{
	for (size_t i = c->count; i > 0; i--) {
		if (strcmp(c->members[i - 1].name, name) == 0) {
			return &c->members[i - 1];
		}
	}
	return nullptr;
}

const struct wire_member *config_invited(const struct wire_config *c,
					 const char *name)
{
	const struct wire_member *m = config_named(c, name);

	return m != nullptr && m->standing == WIRE_INVITED ? m : nullptr;
}

const struct wire_member *config_successor(const struct wire_config *c,
					   const char *name)
{
	const struct wire_member *m = config_invited(c, name);
	const struct wire_member *old =
		m != nullptr ? config_of(c, m->replaces) : nullptr;

	return old != nullptr && strcmp(old->name, name) == 0 ? m : nullptr;
}

const char *config_standing_text(enum wire_standing standing)
{
	static const char *const texts[] = {
		[WIRE_VOTER] = "voter",	      [WIRE_LEARNER] = "learner",
		[WIRE_INCOMING] = "incoming", [WIRE_OUTGOING] = "outgoing",
		[WIRE_INVITED] = "invited",
	};

	return texts[standing];
}

const char *config_becomes(const struct wire_member *m)
{
	if (m->standing != WIRE_INVITED && m->standing != WIRE_LEARNER) {
		return m->standing == WIRE_OUTGOING && m->stay ? "learner" : "";
	}
	return m->stay ? "learner" : "voter";
}

/* --- What is valid -------------------------------------------------------- */

static bool member_valid(const struct wire_config *c, size_t i)
{
	const struct wire_member *m = &c->members[i];
	int order = i > 0 ? strcmp(c->members[i - 1].name, m->name) : -1;

	if ((m->id == 0) != (m->standing == WIRE_INVITED)) {
		return false;
	}
	if (!c->joint &&
	    (m->standing == WIRE_INCOMING || m->standing == WIRE_OUTGOING)) {
		return false;
	}
	if (m->replaces != 0 &&
	    (m->replaces == m->id || config_of(c, m->replaces) == nullptr ||
	     m->standing == WIRE_VOTER)) {
		return false;
	}
	for (size_t j = 0; j < i; j++) {
		if (m->id != 0 && c->members[j].id == m->id) {
			return false;
		}
	}
	return order < 0 || (order == 0 && m->replaces != 0 &&
			     m->replaces == c->members[i - 1].id);
}

bool config_valid(const struct wire_config *c)
{
	size_t incoming = config_voter_count(c);
	size_t outgoing = count_of(c, votes_old);

	if (c->count > LIMIT_PEERS || incoming < 1 || incoming > LIMIT_VOTERS ||
	    (c->joint && (outgoing < 1 || outgoing > LIMIT_VOTERS))) {
		return false;
	}
	for (size_t i = 0; i < c->count; i++) {
		if (!member_valid(c, i)) {
			return false;
		}
	}
	return true;
}

static int by_id(const void *a, const void *b)
{
	raft_id x = *(const raft_id *)a, y = *(const raft_id *)b;

	return (x > y) - (x < y);
}

void config_members(const struct wire_config *c, struct raft_members *members)
{
	*members = (struct raft_members){};
	for (size_t i = 0; i < c->count; i++) {
		const struct wire_member *m = &c->members[i];

		if (config_votes_new(m)) {
			members->voters[members->voter_count++] = m->id;
		}
		if (c->joint && votes_old(m)) {
			members->outgoing[members->outgoing_count++] = m->id;
		}
		if (m->standing == WIRE_LEARNER) {
			members->learners[members->learner_count++] = m->id;
		}
	}
	qsort(members->voters, members->voter_count, sizeof(raft_id), by_id);
	qsort(members->outgoing, members->outgoing_count, sizeof(raft_id),
	      by_id);
	qsort(members->learners, members->learner_count, sizeof(raft_id),
	      by_id);
	for (uint32_t i = 0; i < members->voter_count; i++) {
		if (config_of(c, members->voters[i])->avoids_leading) {
			members->marked |= 1U << i;
		}
	}
}
