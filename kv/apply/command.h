/* SPDX-License-Identifier: Apache-2.0 */
/* command.h - what a log entry of kv contains, and the keep-alives between
 * nodes.
 *
 * This decodes the messages of kv.proto into plain structs and checks them.
 * Slices point into the decoded bytes. */
#ifndef KV_APPLY_COMMAND_H
#define KV_APPLY_COMMAND_H

#include "kv/apply/record.h"
#include "raft/log/entry.h"

enum {
	COMMAND_HEADER_BYTES = 27, /* session, number and low, none of them 0 */
	COMMAND_ENVELOPE_BYTES = COMMAND_HEADER_BYTES + 1 + 5,
	/* The largest operation. */
	COMMAND_OPERATION_BYTES = LIMIT_ENTRY_BYTES - COMMAND_ENVELOPE_BYTES,
	COMMAND_HELD = 4096,	    /* ids in one keep-alive at most */
	COMMAND_LIST_IDS = 1 << 22, /* ids in all parts of a list at most */
	COMMAND_CLOCKS = 8,	    /* clocks in one answer at most */
};

enum command_kind {
	COMMAND_OPERATION,
	COMMAND_OPEN,
	COMMAND_END,
	COMMAND_INIT_ROOT,
	COMMAND_VERIFY,
};

struct kv_command {
	enum command_kind kind;
	uint64_t session; /* OPERATION: its session; END: the one that ends */
	uint64_t number;  /* OPERATION */
	uint64_t low;	  /* OPERATION; from 1 to number */
	struct session_owner owner; /* OPEN */
	uint64_t keeps_from;	    /* OPEN (session.h, SE5) */
	struct bytes operation;	    /* OPERATION, INIT_ROOT */
	bool is_requested;	    /* VERIFY: by a user */
};

/* STATUS_MALFORMED: it does not decode, or breaks a rule of kv.proto.
 * STATUS_VERSION: this build does not know its kind. */
[[nodiscard]] int command_decode(struct kv_command *c, struct bytes payload);

/* Return an entry with the operation, which has at most
 * COMMAND_OPERATION_BYTES. It has no session and number yet: call
 * command_stamp() before anything else sees it. The caller gets one
 * reference. */
struct entry *command_operation(struct bytes operation);
void command_stamp(struct entry *e, uint64_t session, uint64_t number,
		   uint64_t low);

/* Entries that kv itself proposes. The caller gets one reference. */
struct entry *command_open(const struct session_owner *owner,
			   uint64_t keeps_from);
struct entry *command_end(uint64_t session);
struct entry *command_init_root(struct bytes operation);
struct entry *command_verify(bool is_requested);

/* --- Between nodes -------------------------------------------------------- */

/* position <= count <= COMMAND_LIST_IDS. A count of 0 means "not included". */
struct list_position {
	uint64_t digest;
	uint32_t count;
	uint32_t position;
};

/* Raft ids (ready_voters.h). A joint configuration has two sets of voters. */
struct unready_voters {
	size_t count;
	uint64_t ids[2 * LIMIT_VOTERS];
};

/* kv.proto explains the fields. */
struct alive {
	uint64_t session;
	uint64_t sent_ms;
	uint64_t applied;
	bool many;
	bool low;	   /* the node's data disk is nearly full */
	bool has_margin;   /* with `low` (kv/space.h) */
	bool can_lead;	   /* kv/leadership/successor.h */
	bool compared;	   /* ahead_ms is known */
	int64_t ahead_ms;  /* the node's wall clock minus the leader's */
	struct bytes held; /* ids, each 8 bytes in big-endian order */
	uint64_t newest;
	bool wants_backlog_keys;
	struct list_position part; /* `held` fits into the rest of the list */
	struct unready_voters unready;
};

enum clocks_verdict {
	CLOCKS_UNKNOWN,	  /* too few nodes have reported their clock */
	CLOCKS_DECIDED,	  /* compared with the time of the majority */
	CLOCKS_UNDECIDED, /* no majority: compared with the leader's */
};

/* Wall clocks that are off by more than CLOCKS_OFF_MS (clock_skew.h). */
struct clocks_off {
	enum clocks_verdict verdict;
	size_t count;
	uint64_t nodes[COMMAND_CLOCKS];
	int64_t ahead_ms[COMMAND_CLOCKS];
};

enum { COMMAND_BACKLOG_KEY_BYTES = 512 };

struct backlog_keys {
	uint64_t after, through; /* through 0: nothing is known */
	uint8_t bits[COMMAND_BACKLOG_KEY_BYTES];
};

struct heard {
	uint64_t session;
	uint64_t sent_ms;
	bool full;	 /* propose nothing that adds to the state */
	bool has_margin; /* with `full`: except overwrites */
	bool makes_progress; /* the leader's answer to a keep-alive (kv/progress.h, PG2) */
	uint32_t session_ms; /* of the leader; 0: not included */
	/* The leader's wall clock. 0: neither this nor the fields below are
	 * included. */
	uint64_t wall_ms;
	uint64_t applied;
	struct clocks_off off;
	struct list_position received;
	struct backlog_keys backlog_keys;
	struct unready_voters unready;
};

void alive_encode(const struct alive *a, struct buffer *out);
void heard_encode(const struct heard *h, struct buffer *out);

enum peer_kind { PEER_ALIVE, PEER_HEARD };

/* Decode a message into *a or *h and set *kind accordingly. STATUS_MALFORMED:
 * it does not decode. */
[[nodiscard]] int peer_decode(struct bytes message, enum peer_kind *kind,
			      struct alive *a, struct heard *h);

#endif
