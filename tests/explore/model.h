/* SPDX-License-Identifier: Apache-2.0 */
/* model.h - models a small cluster of real Raft cores as a graph of states.
 *
 *   node    a core, its disk, and the actions that wait for the disk
 *   inbox   the set of all messages that were ever sent to a node
 *   site    a node together with its inbox
 *   global  what no node knows: all entries that were ever committed, and how
 *           much of each bound is used up
 *   state   one site for each node, and a global state
 *   choice  something that can happen next at one node
 *
 * Messages are never removed from an inbox. So each may arrive at any time, any
 * number of times, or never. That covers loss, delay, reordering and
 * duplication.
 *
 * More messages in an inbox only allow more behaviors. So if a node can reply
 * without changing, it replies at once. For the same reason, a state is skipped
 * if it differs from another only by lacking messages. That comparison ignores
 * stale replies. The model checks that these do no more than wake the receiver.
 *
 * Sites, nodes, inboxes and messages are interned, so a number stands for each.
 * The real raft_step() computes once what a node does with an event, and the
 * result is cached. The search (search.h) only combines sites.
 *
 * Differences that no core can observe are normalized (image.h), so that states
 * merge. This applies to clocks in particular. Each node has its own clock,
 * which advances only when a choice needs it. An election timeout may occur at
 * any moment. */
#ifndef TESTS_EXPLORE_MODEL_H
#define TESTS_EXPLORE_MODEL_H

#include <stdio.h>

#include "raft/core/raft_internal.h"
#include "tests/explore/intern.h"

enum {
	NODES_MAX = 5,
	TERMS_MAX = 7,
	LOG_MAX = 15, /* entries; 4 bits each in a uint64_t */
	LAG_MAX = 3,
	HELD_MAX = 64,
	ORDERS_MAX = 6,	   /* permutations of the nodes, for symmetry */
	SENT_MAX = 256,	   /* messages of one choice */
	INBOX_MAX = 8192,  /* messages of an inbox */
	CHOICES_MAX = 512, /* of one site */
};

struct bounds {
	uint32_t nodes;
	uint32_t terms;
	uint32_t crashes;
	uint32_t proposals;
	/* The number of saves that a node may have pending. With 0, each save
	 * completes at once, or is lost in a crash during the step. */
	uint32_t lag;
	uint32_t entries; /* the most entries in one append */
	bool heartbeats;  /* a leader may send one at any time */
	/* If true, pre-votes are real messages. Otherwise they are always
	 * granted, because election safety must not depend on them. */
	bool prevotes;
	/* A node that has just heard a leader promises not to vote. If true,
	 * the expiry of that promise is a choice. Otherwise it has always
	 * expired. */
	bool promises;
	/* If true, all messages carry their sender's acked indexes
	 * (raft/core/extensions/acked_index.h). Otherwise only the greetings of rewind.h do. */
	bool acked_indexes;
	/* The number of disks that go back in time (rewind.h). */
	uint32_t rewinds;
	bool expiry; /* the wait of a restored node may run out (rewind.h) */
	bool recent; /* the driver does not notice the restore (rewind.h) */
	bool joined; /* the last node has joined since the copy (rewind.h) */
	/* If true, acked indexes survive a crash. Otherwise they are lost, as in
	 * a power cut (restart.h). */
	bool notes;
	/* How often a node loses its log and is repaired (raft/core/extensions/repair.c). It
	 * cannot be combined with rewinds, because the two together can destroy
	 * all copies of an entry unnoticed. */
	uint32_t repairs;
	/* If false, a node stands only in a term that no node has reached. */
	bool rivals;
	/* If true, every proposal comes from all followers, which then commit
	 * early (raft/core/extensions/early_commit.c). */
	bool offers;
	bool symmetry; /* permuting the nodes gives no new state */
};

/* --- One node ------------------------------------------------------------- */

struct disk {
	struct raft_hard hard;
	raft_index last;
	raft_index commit;
	uint64_t log;	 /* its terms */
	uint32_t is_old; /* raft_boot.old */
	uint32_t is_repairing;
	uint32_t repair; /* the number of its last start under repair */
	/* The rest is history, which the node does not know. */
	uint32_t is_restored;
	uint32_t led; /* a bit for each term that it led (RP1) */
	/* Since the copy was made, it has committed an entry ... */
	uint16_t has_counted;	  /* as a leader */
	uint16_t has_taken_offer; /* early */
};

struct pending {
	raft_seq seq;
	struct raft_hard hard;
	raft_index keep, last, commit;
	uint64_t log;
};

struct held {
	raft_seq after;
	uint32_t packet; /* 0: an apply, up to index */
	raft_index index;
};

/* Everything in a node except its core. */
struct rest {
	struct disk disk;
	struct disk copy; /* if there is one */
	uint64_t has_copy;
	uint64_t met; /* a bit for each node met since the restore */
	uint32_t pending_count;
	uint32_t held_count;
	struct pending pending[LAG_MAX + 1];
	struct held held[HELD_MAX];
};

/* The summary of a node that the oracle checks. */
struct sight {
	uint64_t log;  /* as the core knows it */
	uint64_t disk; /* as a crash leaves it */
	uint8_t last, disk_last, commit;
	uint8_t read_index; /* of a leader, for a read that arrives now */
	uint8_t term, disk_term;
	uint8_t is_leader, is_candidate, is_restored, met, led;
	uint8_t is_repairing, was_damaged;
	/* Bit i of refuses[t]: a node that has lost entries refuses
	 * its vote for a log that ends at index i, with term t. */
	uint16_t refuses[TERMS_MAX + 1];
	uint16_t rank; /* a measure of progress; most steps raise it */
	uint8_t match[NODES_MAX];
};

struct packet {
	struct raft_msg msg;
	uint64_t terms; /* of its entries; the first in the low bits */
	struct raft_pos open_offer; /* of a greeting */
};

/* The summary of an inbox. The first three fields have a byte for each term.
 * Bit id - 1 of that byte is set if node id sent such a message. */
struct mail {
	uint64_t grants;  /* a vote for this node */
	uint64_t stands;  /* a request for votes */
	uint64_t leads;	  /* an append */
	uint64_t blur[2]; /* a Bloom filter of the messages */
};

/* --- Choices -------------------------------------------------------------- */

enum choice_kind {
	CHOICE_NONE,
	CHOICE_DELIVER, /* the packet named in the choice arrives */
	CHOICE_TIMEOUT, /* the election timeout passes */
	CHOICE_HEARTBEAT,
	CHOICE_RESIGN, /* a leader gets no replies and steps down */
	CHOICE_PROPOSE,
	CHOICE_SAVE,	/* its oldest save is durable */
	CHOICE_CRASH,	/* it crashes and restarts from its disk */
	CHOICE_PASS,	/* it is woken, and nothing else happens */
	CHOICE_BACK,	/* it restarts from the copy of its disk */
	CHOICE_GREET,	/* it greets the others, but learns nothing */
	CHOICE_EXPIRE,	/* its wait after a restore runs out */
	CHOICE_DAMAGE,	/* it restarts without its log, under repair */
	CHOICE_RELAPSE, /* it crashes before the end of its repair is durable */
};

/* A choice is kind << CHOICE_SHIFT | packet, plus these flags. */
enum {
	CHOICE_SHIFT = 24,
	CHOICE_LATE = 1 << 28, /* after its promise to a leader has passed */
	CHOICE_CUT = 1 << 29,  /* crash in the step, before its save */
	CHOICE_COPY = 1 << 30, /* copy the disk before the step changes it */
	CHOICE_PACKET = 0xffff,
};

static inline enum choice_kind choice_kind(uint32_t choice)
{
	return (enum choice_kind)(choice >> CHOICE_SHIFT & 15);
}

static inline bool choice_is_crash(uint32_t choice)
{
	return choice_kind(choice) == CHOICE_CRASH ||
	       choice_kind(choice) == CHOICE_RELAPSE ||
	       (choice & CHOICE_CUT) != 0;
}

/* The result of a choice. If node is BROKEN, an invariant is violated. sent[0]
 * is then the number of its description, which is interned in model.bundles. */
struct outcome {
	uint32_t node;
	uint32_t sent[NODES_MAX]; /* bundles by receiver's slot; 0: none */
};
constexpr uint32_t BROKEN = UINT32_MAX;

struct edge {
	uint32_t choice;
	uint32_t outcome;
	uint32_t site; /* of the node itself, afterwards */
};

struct site {
	uint32_t node;
	uint32_t inbox;
	uint32_t live;	     /* the inbox without stale replies */
	uint32_t edge_count; /* UNOPENED: not yet computed */
	uint32_t order[ORDERS_MAX];
	uint32_t sent[NODES_MAX]; /* bundles: what it sends without changing */
	struct edge *edges;
};
constexpr uint32_t UNOPENED = UINT32_MAX;

/* A permutation of the nodes, which renames node id to to[id]. */
struct order {
	uint8_t to[NODES_MAX + 1];
};

/* --- The model ------------------------------------------------------------ */

struct model {
	struct bounds bounds;
	struct image *image;

	/* The current node, which is loaded, stepped and stored again. */
	struct raft *core;
	struct rest rest;
	struct raft_action *actions;
	raft_ms now;
	uint32_t sent_count;
	uint32_t sent[SENT_MAX];
	bool has_saved;	  /* it has asked for a save in this choice */
	bool has_crashed; /* it must be restarted */
	struct raft_acked_index notes[NODES_MAX]; /* for that start, by slot */
	raft_index applied; /* to be reported; 0: nothing */
	FILE *say;	    /* where steps are printed, or nullptr */

	struct intern nodes, packets, bundles, inboxes, outcomes, pairs, disks;
	struct pool sights, mails, sites, edges, boots;
	struct memo steps;   /* (node, choice): outcome + 1 */
	struct memo added;   /* (site, bundle): site */
	struct memo ordered; /* (node, order), (packet, order), (inbox, ...) */
	uint32_t start[NODES_MAX];
	uint32_t order_count;
	struct order order[ORDERS_MAX];
	/* A stale reply that did more than wake its node; 0: none. */
	uint32_t void_node, void_choice;
	char broken[256]; /* the text of the latest violation */
};

struct model *model_new(const struct bounds *bounds);
void model_free(struct model *m);

/* The site of a node and an inbox. */
uint32_t site_of(struct model *m, uint32_t node, uint32_t inbox);
/* Return the site with its edges, which are all that can happen at its node. */
const struct site *site_open(struct model *m, uint32_t site);
uint32_t site_add(struct model *m, uint32_t site, uint32_t bundle);
/* Deliver to the inboxes all messages that the sites can send without changing.
 * More messages only allow more behaviors. */
void sites_answer(struct model *m, uint32_t *sites);
uint32_t site_reorder(struct model *m, uint32_t site, uint32_t order);

static inline struct site *site_at(const struct model *m, uint32_t site)
{
	return (struct site *)(void *)m->sites.base + site;
}

/* --- A log of terms, 4 bits an entry -------------------------------------- */

static inline uint64_t log_mask(raft_index last)
{
	return last >= 16 ? UINT64_MAX : (1ull << 4 * last) - 1;
}

static inline unsigned int log_term(uint64_t log, raft_index index)
{
	return index == 0 ? 0 : (unsigned int)(log >> 4 * (index - 1)) & 15;
}

#endif
