/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/membership/configuration_steps.h"

#include <string.h>

#include "base/address.h"

/* --- Adding and removing members ------------------------------------------ */

static struct wire_member *at(struct wire_config *c,
			      const struct wire_member *m)
{
	return m == nullptr ? nullptr : &c->members[m - c->members];
}

/* Insert m in the order of names, after a member of the same name. */
static void insert(struct wire_config *c, const struct wire_member *m)
{
	size_t i = c->count++;

	CHECK(i < LIMIT_PEERS);
	while (i > 0 && strcmp(c->members[i - 1].name, m->name) > 0) {
		c->members[i] = c->members[i - 1];
		i--;
	}
	c->members[i] = *m;
}

static void erase(struct wire_config *c, struct wire_member *m)
{
	size_t i = (size_t)(m - c->members);
	raft_id id = m->id;

	c->count--;
	memmove(m, m + 1, (c->count - i) * sizeof *m);
	c->members[c->count] = (struct wire_member){};
	for (i = 0; id != 0 && i < c->count; i++) {
		if (c->members[i].replaces == id) {
			c->members[i].replaces = 0;
		}
	}
}

/* Will m become a voter that does not replace another voter? */
static bool adds_a_vote(const struct wire_config *c,
			const struct wire_member *m)
{
	const struct wire_member *old = config_of(c, m->replaces);

	return !m->stay && !(old != nullptr && config_votes_new(old));
}

/* The number of voters after all changes that have begun. */
static size_t votes_to_come(const struct wire_config *c)
{
	size_t count = config_voter_count(c);

	for (size_t i = 0; i < c->count; i++) {
		const struct wire_member *m = &c->members[i];

		if (m->standing == WIRE_LEARNER ||
		    m->standing == WIRE_INVITED) {
			count += adds_a_vote(c, m) ? 1 : 0;
		}
	}
	return count;
}

/* --- Commands ------------------------------------------------------------- */

/* Check that other nodes can call each member at its address, and that no two
 * members have the same one. */
static int check_addresses(const struct wire_config *c,
			   const struct wire_change *change,
			   struct buffer *problem)
{
	bool is_given = change->address[0] != 0; /* INVITE needs none */

	if (is_given && !address_is_callable(change->address)) {
		buffer_printf(problem,
			      "%s is not an address where others can reach %s: "
			      "give its machine's address",
			      change->address, change->name);
		return STATUS_INVALID;
	}
	for (size_t i = 0; i < c->count; i++) {
		const struct wire_member *m = &c->members[i];

		if (strcmp(m->name, change->name) == 0 ||
		    strcmp(m->name, change->old) == 0 ||
		    (m->standing == WIRE_INVITED && m->address[0] == 0)) {
			continue;
		}
		if (is_given && strcmp(m->address, change->address) == 0) {
			buffer_printf(problem, "%s is the address of %s",
				      change->address, m->name);
			return STATUS_EXISTS;
		}
		if (!address_is_callable(m->address) &&
		    change->kind != MEMBER_ADDRESS) {
			buffer_printf(problem,
				      "%s has no address where others can "
				      "reach it: run raftfsctl member address "
				      "%s HOST:PORT; if it is not listening "
				      "yet, also restart it%s",
				      m->name, m->name,
				      c->serial > 0 ? ""
						    : " with --secret FILE");
			return STATUS_INVALID;
		}
	}
	return 0;
}

static int invite(struct wire_config *c, const struct wire_change *change,
		  const struct wire_member *old, struct buffer *problem)
{
	struct wire_member m = {
		.standing = WIRE_INVITED,
		.replaces = old != nullptr ? old->id : 0,
		.stay = old != nullptr && old->standing == WIRE_LEARNER
				? old->stay
				: change->stay,
		.avoids_leading = old != nullptr && old->avoids_leading,
		.invitation = change->invitation,
	};
	int rc = check_addresses(c, change, problem);

	if (rc != 0) {
		return rc;
	}
	if (c->count == LIMIT_PEERS) {
		buffer_printf(problem, "a cluster has at most %d members",
			      LIMIT_PEERS);
		return STATUS_FULL;
	}
	if (adds_a_vote(c, &m) && votes_to_come(c) >= LIMIT_VOTERS) {
		buffer_printf(problem,
			      "a cluster has at most %d voters: add it with "
			      "--learner",
			      LIMIT_VOTERS);
		return STATUS_FULL;
	}
	name_copy(m.name, sizeof m.name, change->name);
	name_copy(m.address, sizeof m.address, change->address);
	insert(c, &m);
	return 0;
}

static void describe_existing(const struct wire_config *c,
			      const struct wire_member *m,
			      struct buffer *problem)
{
	const struct wire_member *old = config_of(c, m->replaces);

	buffer_printf(problem, "%s is %s already", m->name,
		      m->standing == WIRE_INVITED    ? "invited"
		      : m->standing == WIRE_LEARNER  ? "a learner"
		      : m->standing == WIRE_OUTGOING ? "a member"
						     : "a voter");
	if (m->standing == WIRE_INVITED && m->address[0] != 0) {
		buffer_printf(problem, " at %s", m->address);
	}
	if (m->standing == WIRE_INVITED || old != nullptr) {
		buffer_printf(problem, ", to be a %s",
			      m->stay ? "learner" : "voter");
	}
	if (old != nullptr) {
		buffer_printf(problem, " in the place of %s", old->name);
	}
}

static int add(struct wire_config *c, const struct wire_change *change,
	       struct buffer *problem)
{
	const struct wire_member *m = config_named(c, change->name);

	if (m == nullptr) {
		return invite(c, change, nullptr, problem);
	}
	describe_existing(c, m, problem);
	return STATUS_EXISTS;
}

/* A renewal changes the secret and, if one is given, the address. */
static int add_or_renew(struct wire_config *c, const struct wire_change *change,
			struct buffer *problem)
{
	struct wire_member *m = at(c, config_invited(c, change->name));
	int rc;

	if (m == nullptr) {
		return add(c, change, problem);
	}
	if (change->stay && !m->stay) {
		describe_existing(c, m, problem);
		return STATUS_EXISTS;
	}
	if (change->address[0] != 0 &&
	    strcmp(change->address, m->address) != 0) {
		rc = check_addresses(c, change, problem);
		if (rc != 0) {
			return rc;
		}
		name_copy(m->address, sizeof m->address, change->address);
	}
	m->invitation = change->invitation;
	return 0;
}

static struct wire_member *find(struct wire_config *c, const char *name,
				struct buffer *problem)
{
	struct wire_member *m = at(c, config_named(c, name));

	if (m == nullptr) {
		buffer_printf(problem, "there is no member %s", name);
	}
	return m;
}

/* Invite a replacement for the member change->old. An earlier replacement for
 * it that is not a voter yet is dropped. */
static int replace(struct wire_config *c, const struct wire_change *change,
		   struct buffer *problem)
{
	struct wire_config draft = *c;
	struct wire_member *old = find(&draft, change->old, problem);
	struct wire_member *other;
	int rc;

	if (old == nullptr) {
		return STATUS_NOT_FOUND;
	}
	if (old->replaces != 0 && strcmp(old->name, change->old) == 0 &&
	    old > draft.members && strcmp(old[-1].name, old->name) == 0) {
		raft_id id = old->replaces;

		erase(&draft, old);
		old = at(&draft, config_of(&draft, id));
	}
	if (old->standing == WIRE_INVITED) {
		buffer_printf(problem,
			      "%s has not joined yet: remove it instead",
			      old->name);
		return STATUS_INVALID;
	}
	for (size_t i = draft.count; i > 0; i--) {
		if (draft.members[i - 1].replaces == old->id) {
			raft_id id = old->id;

			erase(&draft, &draft.members[i - 1]);
			old = at(&draft, config_of(&draft, id));
		}
	}
	other = at(&draft, config_named(&draft, change->name));
	if (other != nullptr && other != old) {
		describe_existing(&draft, other, problem);
		return STATUS_EXISTS;
	}
	rc = invite(&draft, change, old, problem);
	if (rc == 0) {
		*c = draft;
	}
	return rc;
}

static int promote(struct wire_config *c, const struct wire_change *change,
		   struct buffer *problem)
{
	struct wire_member *m = find(c, change->name, problem);

	if (m == nullptr) {
		return STATUS_NOT_FOUND;
	}
	if (config_votes_new(m)) {
		buffer_printf(problem, "%s is a voter already", m->name);
		return STATUS_EXISTS;
	}
	if (m->stay && votes_to_come(c) >= LIMIT_VOTERS) {
		buffer_printf(problem, "a cluster has at most %d voters",
			      LIMIT_VOTERS);
		return STATUS_FULL;
	}
	m->stay = false;
	return 0;
}

/* A replacement takes the vote of the old member, so neither may lose it on the
 * way. */
static bool is_in_replacement(const struct wire_config *c,
			      const struct wire_member *m,
			      struct buffer *problem)
{
	for (size_t i = 0; i < c->count; i++) {
		const struct wire_member *next = &c->members[i];

		if (next->replaces != 0 &&
		    (next == m || next->replaces == m->id)) {
			buffer_printf(problem,
				      "%s is about to replace %s: repeat the "
				      "command when that is done",
				      next->name,
				      config_of(c, next->replaces)->name);
			return true;
		}
	}
	return false;
}

/* A member that is no voter yet is only kept from becoming one. */
static int demote(struct wire_config *c, const struct wire_change *change,
		  struct buffer *problem)
{
	struct wire_member *m = find(c, change->name, problem);

	if (m == nullptr) {
		return STATUS_NOT_FOUND;
	}
	if (m->stay) {
		describe_existing(c, m, problem);
		return STATUS_EXISTS;
	}
	if (is_in_replacement(c, m, problem)) {
		return STATUS_INVALID;
	}
	if (m->standing == WIRE_VOTER && config_voter_count(c) == 1) {
		buffer_printf(problem, "%s is the only voter", m->name);
		return STATUS_INVALID;
	}
	if (m->standing == WIRE_VOTER) {
		m->standing = WIRE_OUTGOING;
		c->joint = true;
	}
	m->stay = true;
	return 0;
}

static int set_mark(struct wire_config *c, const struct wire_change *change,
		    struct buffer *problem)
{
	if (find(c, change->name, problem) == nullptr) {
		return STATUS_NOT_FOUND;
	}
	for (size_t i = 0; i < c->count; i++) {
		if (strcmp(c->members[i].name, change->name) == 0) {
			c->members[i].avoids_leading =
				change->kind == MEMBER_MARK;
		}
	}
	return 0;
}

/* Remove all members of that name: the member, and a learner that has come to
 * replace it under the same name. */
static int take_away(struct wire_config *c, const struct wire_change *change,
		     struct buffer *problem)
{
	struct wire_config draft = *c;
	struct wire_member *m = find(&draft, change->name, problem);

	if (m == nullptr) {
		return STATUS_NOT_FOUND;
	}
	if (config_successor(&draft, change->name) != nullptr) {
		buffer_printf(problem,
			      "%s was just invited to replace itself: repeat "
			      "the command to withdraw that invitation first",
			      m->name);
		return STATUS_INVALID;
	}
	while (m != nullptr && m->standing != WIRE_OUTGOING) {
		if (m->standing == WIRE_VOTER) {
			m->standing = WIRE_OUTGOING;
			draft.joint = true;
		} else {
			erase(&draft, m);
		}
		m = at(&draft, config_named(&draft, change->name));
	}
	if (config_voter_count(&draft) == 0) {
		buffer_printf(problem, "%s is the only voter", change->name);
		return STATUS_INVALID;
	}
	*c = draft;
	return 0;
}

static int uninvite(struct wire_config *c, const struct wire_change *change,
		    struct buffer *problem)
{
	struct wire_member *m = at(c, config_successor(c, change->name));

	if (m == nullptr) {
		buffer_printf(problem, "%s is not invited any more",
			      change->name);
		return STATUS_NOT_FOUND;
	}
	erase(c, m);
	return 0;
}

static int readdress(struct wire_config *c, const struct wire_change *change,
		     struct buffer *problem)
{
	int rc;

	if (find(c, change->name, problem) == nullptr) {
		return STATUS_NOT_FOUND;
	}
	rc = check_addresses(c, change, problem);
	for (size_t i = 0; rc == 0 && i < c->count; i++) {
		struct wire_member *m = &c->members[i];

		if (strcmp(m->name, change->name) == 0) {
			name_copy(m->address, sizeof m->address,
				  change->address);
		}
	}
	return rc;
}

int config_change(struct wire_config *c, const struct wire_change *change,
		  struct buffer *problem)
{
	if (c->joint) {
		buffer_printf(problem, "another change is in progress");
		return STATUS_PENDING;
	}
	switch (change->kind) {
	case MEMBER_ADD:
		return add(c, change, problem);
	case MEMBER_INVITE:
		return add_or_renew(c, change, problem);
	case MEMBER_PROMOTE:
		return promote(c, change, problem);
	case MEMBER_REMOVE:
		return take_away(c, change, problem);
	case MEMBER_REPLACE:
		return replace(c, change, problem);
	case MEMBER_ADDRESS:
		return readdress(c, change, problem);
	case MEMBER_UNINVITE:
		return uninvite(c, change, problem);
	case MEMBER_DEMOTE:
		return demote(c, change, problem);
	case MEMBER_MARK:
	case MEMBER_UNMARK:
		return set_mark(c, change, problem);
	case MEMBER_TRANSFER:
	case MEMBER_LEVEL_NOW:
	case MEMBER_LEVEL_HOLD:
	case MEMBER_LEVEL_AUTO:
		break;
	}
	CHECK(false); /* it does not change the members */
	return STATUS_INVALID;
}

bool config_shows(const struct wire_config *c, const struct wire_change *change)
{
	const struct wire_member *m = config_named(c, change->name);

	if (change->invitation.expires_s != 0 && m != nullptr &&
	    m->standing == WIRE_INVITED) {
		return memcmp(m->invitation.secret, change->invitation.secret,
			      INVITATION_SECRET_BYTES) == 0;
	}
	switch (change->kind) {
	case MEMBER_ADD:
	case MEMBER_ADDRESS:
		return m != nullptr && strcmp(m->address, change->address) == 0;
	case MEMBER_PROMOTE:
		return m != nullptr && m->standing == WIRE_VOTER && !c->joint;
	case MEMBER_DEMOTE:
		return m != nullptr && m->stay && m->standing != WIRE_OUTGOING;
	case MEMBER_MARK:
		return m != nullptr && m->avoids_leading;
	case MEMBER_UNMARK:
		return m != nullptr && !m->avoids_leading;
	case MEMBER_REMOVE:
		return m == nullptr;
	case MEMBER_REPLACE:
		return m != nullptr &&
		       strcmp(m->address, change->address) == 0 &&
		       (m->replaces != 0 ||
			(strcmp(change->old, change->name) != 0 &&
			 config_named(c, change->old) == nullptr));
	case MEMBER_UNINVITE:
		return config_successor(c, change->name) == nullptr;
	case MEMBER_LEVEL_HOLD:
		return c->held;
	case MEMBER_LEVEL_AUTO:
		return !c->held;
	case MEMBER_INVITE:
	case MEMBER_LEVEL_NOW: /* only the leader knows */
	case MEMBER_TRANSFER:
		break;
	}
	return false;
}

/* --- Steps that the leader takes by itself -------------------------------- */

int config_bind(struct wire_config *c, const char *name, raft_id id)
{
	struct wire_member *m = at(c, config_invited(c, name));
	const struct wire_member *old;

	if (m == nullptr) {
		return STATUS_NOT_FOUND;
	}
	if (config_of(c, id) != nullptr) {
		return STATUS_EXISTS;
	}
	m->id = id;
	m->invitation = (struct wire_invitation){};
	m->standing = WIRE_LEARNER;
	old = config_of(c, m->replaces);
	if (old != nullptr && old->standing == WIRE_LEARNER) {
		erase(c, at(c, old));
	}
	return 0;
}

int config_promote(struct wire_config *c, raft_id id)
{
	struct wire_config draft = *c;
	struct wire_member *m = at(&draft, config_of(&draft, id));
	struct wire_member *old;

	if (m == nullptr || m->standing != WIRE_LEARNER || m->stay) {
		return STATUS_NOT_FOUND;
	}
	draft.joint = true;
	m->standing = WIRE_INCOMING;
	old = at(&draft, config_of(&draft, m->replaces));
	if (old != nullptr) {
		old->standing = WIRE_OUTGOING;
	}
	if (config_voter_count(&draft) > LIMIT_VOTERS) {
		return STATUS_FULL;
	}
	*c = draft;
	return 0;
}

void config_leave(struct wire_config *c)
{
	CHECK(c->joint);
	c->joint = false;
	for (size_t i = c->count; i > 0; i--) {
		struct wire_member *m = &c->members[i - 1];

		if (m->standing == WIRE_INCOMING) {
			m->standing = WIRE_VOTER;
			m->replaces = 0;
		} else if (m->standing == WIRE_OUTGOING && m->stay) {
			m->standing = WIRE_LEARNER;
		} else if (m->standing == WIRE_OUTGOING) {
			erase(c, m);
		}
	}
}
