/* SPDX-License-Identifier: Apache-2.0 */
/* verify.h - the members prove that their replicas are equal.
 *
 * A round begins with a log entry. Each node that applies it verifies the
 * checksums of its store, hashes a frozen view of its state at that index, and
 * has the machine check that view (state_scan.h). The members then send each
 * other their digests (round.h), and each draws the same verdict from them
 * (verdict.h). A node that a majority contradicts requests its own repair.
 * round_schedule.h says when the leader begins a round.
 *
 * The result of a round is a part of the status
 * (kv/status/status.h). Any thread may call these functions. */
#ifndef KV_VERIFY_VERIFY_H
#define KV_VERIFY_VERIFY_H

#include "base/bytes.h"
#include "base/limits.h"

struct kv;

enum { KV_DIFFERENCES_MAX = 10, KV_VERIFY_TEXT_BYTES = 256 };

/* What a round has found. If several values apply, the last one counts. */
enum kv_verdict {
	KV_VERDICT_NONE,       /* no round has ended since this node started */
	KV_VERDICT_EQUAL,      /* all members have the same state */
	KV_VERDICT_INCOMPLETE, /* those that took part have */
	/* The states are equal, but the machine finds a fault in them. */
	KV_VERDICT_INCONSISTENT,
	KV_VERDICT_DAMAGED,   /* a member is KV_REPLICA_DAMAGED */
	KV_VERDICT_DIFFERENT, /* a majority contradicts some members */
	KV_VERDICT_UNDECIDED, /* states differ, and none has a majority */
};

/* What it has found out about one member. */
enum kv_replica {
	KV_REPLICA_UNKNOWN, /* there was no round, or this was no member in it */
	KV_REPLICA_EQUAL,
	KV_REPLICA_DIFFERENT, /* a majority contradicts it */
	KV_REPLICA_DISPUTED,  /* it is one side of KV_VERDICT_UNDECIDED */
	KV_REPLICA_DAMAGED,   /* its checksums fail */
	KV_REPLICA_ABSENT,    /* it did not answer */
	/* It answered but has no digest: it lags, has restarted or loaded a
	 * snapshot, or had to give its view up. */
	KV_REPLICA_MISSED,
};

struct kv_replica_status {
	enum kv_replica found;
	bool is_inconsistent; /* the machine's check has failed there */
	/* It has got another state since, so `found` no longer describes it. */
	bool is_replaced;
	/* It has loaded a snapshot, and no round has found all voters equal
	 * since. */
	bool is_copy;
	uint32_t digest; /* a part of it, for people; 0: it has none */
};

struct kv_verification {
	/* Of the last round that has ended on this node. */
	enum kv_verdict verdict;
	uint64_t index;
	uint64_t began_ms; /* clock_ms() */
	/* In the order of kv_status.node.members. */
	struct kv_replica_status replicas[LIMIT_PEERS];
	/* What a check has found, or "". It may be cut, and may have a path in
	 * raw bytes, which not every user may see. */
	char inconsistency[KV_VERIFY_TEXT_BYTES];

	/* began_ms of the last KV_VERDICT_EQUAL, or when this node started. */
	uint64_t equal_ms;
	/* A round has found that this node's state is different or disputed,
	 * and none has found it in a majority since. This lasts over restarts.
	 * Such a node sends no snapshot. */
	bool is_suspect;
	/* What the repair of a different member waits for; static. nullptr: none
	 * waits. */
	const char *obstacle;
	bool is_running;
	unsigned done_permille; /* of the slowest member, while it runs */
	uint64_t rounds;	/* that have ended since this node started */
	uint64_t alarms;	/* those of them that found states to differ */
};

/* Ask the leader for a round, as soon as the present one has ended. Return an
 * index: any round with a higher one answers the request. */
uint64_t kv_verify_request(struct kv *kv);

/* Lets a caller follow a round. It is lent to kv until wake() is called. */
struct kv_verify_waiter {
	void (*wake)(void *context);
	void *context;
	struct kv_verify_waiter *next; /* private */
};
/* Have wake() called once, in about a tenth of a second. */
void kv_verify_wait(struct kv *kv, struct kv_verify_waiter *w);
/* Call wake() of all waiters now. */
void kv_verify_wake_all(struct kv *kv);

/* Call `visit` with the names of some things that differ according to the last
 * round, such as paths, in the order of their bytes. There are at most
 * KV_DIFFERENCES_MAX. visit must not call kv. */
void kv_verify_differences(struct kv *kv,
			   void (*visit)(void *context, struct bytes name),
			   void *context);

/* Give up this node's part in the present round, so that its view is closed
 * within a moment. The node asks for another round a few seconds later. */
void kv_verify_cancel(struct kv *kv);

#endif
