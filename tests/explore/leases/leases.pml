/* SPDX-License-Identifier: Apache-2.0 */
/* leases.pml - a model for Spin of read leases (raft/core/extensions/read_lease.h), early commit
 * (raft/core/extensions/early_commit.c), the leader lease (raft/core/read_index.c) and their use by the
 * caches (kv/read_lease.h). tests/explore/README.md says what it leaves out.
 *
 * There are three voters. A leads term 1, and index 0 is its committed no-op. Any
 * node may win term 2. One node, the holder, reads a file under a read lease. Any
 * one entry, "the write", changes that file. The claim: once any node has committed
 * the write, nothing returns the old content.
 *
 * Time. Each timer has what is left of it by the clock of its node. In one tick, a
 * leader's clock advances by SLOW or by FAST, chosen anew. The other timers take
 * their worst case: the holder's lease runs slowly, and promises run out fast. Any
 * number of steps fit between two ticks.
 *
 * Messages. An append, an acknowledgment, a report or an offer can arrive at any
 * time after it could have been sent, repeatedly or never. So the model keeps only
 * the highest index of each. A lease request, a grant and the reply to a round
 * carry a time. The newest of each is in flight, and may arrive as freely.
 *
 * RULE(name) is true, unless the mutant -DWITHOUT=name takes that rule out. */

/* The bounds ELECTION, SLOW, FAST, WRITES and RESTARTS come from spin.sh. LEASE
 * allows for exactly the drift that can occur. */
#ifndef LEASE
#define LEASE (ELECTION * SLOW / FAST)
#endif
#define HELD_MAX (RULE(RL2_drift) -> LEASE * LEASE / ELECTION : LEASE)

mtype = {
	nothing,
	RL1_commit_waits, RL1_not_behind, RL1_present_term, RL1_longest_lease,
	RL2_drift, RL2_from_request,
	RL3_leader_lease, RL3_no_transfer, RL3_no_vote, RL3_no_candidacy, RL3_restart,
	RL4_report, RL4_grant,
	EC1_holders, EC2_saved, EC3_start, EC3_revoked,
	EC4_read_index, EC4_read_at_commit, EC4_new_lease,
	leader_lease_promise, leader_lease_from_sending, leader_lease_noop,
	leader_lease_transfer,
	kv_changed, kv_unknown, kv_revoke, kv_timeout
};
#ifndef WITHOUT
#define WITHOUT nothing
#endif
#define RULE(name) (WITHOUT != name)

#define A 0
#define B 1
#define C 2
#define NAME(n) ('A' + (n))
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define STARTS (RESTARTS + 2) /* they count from 1, and 0 is none */

/* --- State ---------------------------------------------------------------- */

typedef Node {
	byte term = 1;
	byte last, last_term = 1, saved; /* of its log */
	byte acked;			 /* to the leader of term 1 */
	byte no_vote, no_candidacy	 /* timers */
};
Node node[3];

typedef Term {
	byte leader;
	bool leads;
	byte noop, last, commit, offered;
	/* struct read_lease_holder */
	byte h_start, h_revoked, h_offered;
	byte h_until; /* timer */
	/* Messages */
	byte reports[STARTS]; /* by start: the index + 1 */
	byte offer[STARTS];   /* to the holder, by the start that it names */
	byte other_offer      /* to any other follower */
};
Term terms[2];
#define T(t) terms[(t) - 1]

/* The leader lease of term 1. That of term 2 never ends, as no term follows. */
byte leader_lease, round_reply; /* timers */
bool has_handed_over;

byte holder;
#define H node[holder]
byte start = 1;
byte lease;	/* timer */
bool is_marked; /* kv knows that an entry of its log may change the file */
/* Timers: the kernel has the old content from this start, or from an earlier one. */
byte cache, orphan;

typedef Timed {
	byte term; /* 0: none is in flight */
	byte sender_start, index;
	byte time /* a request's age, or what is left of a grant */
};
Timed request, grant;

byte write_term, write_index, writes, restarts;
bool is_committed;

byte i, k, span; /* 0 between steps */

/* Does the log of the leader of term t have the write at or below this index? */
#define COVERS(t, index) \
	(write_term != 0 && (index) >= write_index && \
	 (write_term == (t) || ((t) == 2 && write_index < T(2).noop)))
#define HAS_WRITE(n) COVERS(node[n].last_term, node[n].last)
#define LEADS(n) (T(node[n].term).leads && T(node[n].term).leader == (n))
#define HOLDS(t) (T(t).h_until > 0)
#define REPORTS T(H.term).reports[start] /* not 0: can_report() */

/* read_leader_lease_until() */
#define LEADER_LEASE(t) \
	(!T(t).leads || (RULE(leader_lease_noop) && T(t).commit < T(t).noop) || \
	 (RULE(leader_lease_transfer) && (t) == 1 && has_handed_over) \
		 -> 0 : ((t) == 1 -> leader_lease : LEASE))

inline drop(m)
{
	m.term = 0; m.sender_start = 0; m.index = 0; m.time = 0
}

/* --- The log -------------------------------------------------------------- */

/* Only the holder's disk lags. The explorer covers the others. */
inline appended(n)
{
	if
	:: n == holder ->
		H.saved = MIN(H.saved, H.last - 1);
		is_marked = HAS_WRITE(n) && RULE(kv_changed)
	:: else -> node[n].saved = node[n].last
	fi
}

inline append_own(t, is_write)
{
	k = T(t).leader;
	T(t).last++;
	node[k].last = T(t).last;
	node[k].last_term = t;
	printf("%c appends entry %d of term %d\n", NAME(k), T(t).last, t);
	if
	:: is_write ->
		write_term = t;
		write_index = T(t).last;
		printf("that entry changes the file\n")
	:: else
	fi;
	appended(k)
}

/* Exactly one entry is the write, at the latest the last one. */
#define MAY_APPEND(is_write) \
	(is_write -> write_term == 0 : write_term != 0 || WRITES - writes + (T(2).noop == 0) > 1)

inline propose(t, is_write)
{
	d_step {
		T(t).leads && writes < WRITES && MAY_APPEND(is_write);
		writes++;
		append_own(t, is_write)
	}
}

inline replicate(n)
{
	d_step {
		T(node[n].term).leader != n &&
		(node[n].last < T(node[n].term).last || node[n].last_term < node[n].term);
		node[n].last++;
		if
		:: node[n].last_term < node[n].term && node[n].last >= T(2).noop ->
			node[n].last = T(2).noop;
			node[n].last_term = 2
		:: else
		fi;
		printf("%c receives entry %d of term %d\n", NAME(n), node[n].last,
		       node[n].last_term);
		appended(n)
	}
}

inline save()
{
	d_step {
		H.saved < H.last;
		H.saved++;
		printf("%c has saved entry %d\n", NAME(holder), H.saved)
	}
}

#define NEXT(t) MAX(T(t).commit + 1, T(t).noop)
#define ACKS(t, n) \
	(((t) == 1 -> node[n].acked : (node[n].last_term == 2 -> node[n].saved : 0)) >= NEXT(t))

/* commit_count(), read_lease_grant_visible() */
inline commit_next(t)
{
	d_step {
		T(t).leads && ACKS(t, A) + ACKS(t, B) + ACKS(t, C) >= 2 &&
		!(RULE(RL1_commit_waits) && HOLDS(t) && T(t).h_revoked < NEXT(t));
		T(t).commit = NEXT(t);
		is_committed = is_committed || COVERS(t, T(t).commit);
		printf("%c commits entry %d\n", NAME(T(t).leader), T(t).commit)
	}
}

/* --- Early commit --------------------------------------------------------- */

/* early_commit_offer(). The leader and any follower are a majority (EC1). */
#define NEXT_OFFER(t, slot) MAX(slot + 1, NEXT(t))
#define MAY_OFFER(t, slot) (T(t).leads && NEXT_OFFER(t, slot) <= node[T(t).leader].saved)
#define NAMED(t) (HOLDS(t) -> T(t).h_start : 0)

inline offer_to_holder(t)
{
	d_step {
		T(t).leader != holder && MAY_OFFER(t, T(t).offer[NAMED(t)]);
		k = NAMED(t);
		T(t).offer[k] = NEXT_OFFER(t, T(t).offer[k]);
		T(t).offered = MAX(T(t).offered, T(t).offer[k]);
		printf("%c offers entry %d to %c, naming start %d\n", NAME(T(t).leader),
		       T(t).offer[k], NAME(holder), k)
	}
}

inline offer_to_other(t)
{
	d_step {
		MAY_OFFER(t, T(t).other_offer) &&
		!(RULE(EC1_holders) && HOLDS(t) &&
		  T(t).h_revoked < NEXT_OFFER(t, T(t).other_offer));
		T(t).other_offer = NEXT_OFFER(t, T(t).other_offer);
		T(t).offered = MAX(T(t).offered, T(t).other_offer);
		printf("%c offers entry %d to a follower that does not read\n",
		       NAME(T(t).leader), T(t).other_offer)
	}
}

/* early_commit_on_append(), early_commit_flush(). Only a commit of the write
 * matters. */
inline commit_early(n)
{
	d_step {
		!is_committed && HAS_WRITE(n) && node[n].last_term == node[n].term &&
		T(node[n].term).leader != n;
		k = (n == holder -> T(H.term).offer[0] : T(node[n].term).other_offer);
		for (i : 1 .. start) {
			if
			:: n == holder && (i == start || !RULE(EC3_start)) ->
				span = (RULE(EC3_revoked) -> MAX(REPORTS, 1) - 1 : H.last);
				k = MAX(k, MIN(T(H.term).offer[i], span))
			:: else
			fi
		};
		k = MIN(k, (RULE(EC2_saved) -> node[n].saved : node[n].last));
		if
		:: k >= T(node[n].term).noop && COVERS(node[n].term, k) ->
			is_committed = true;
			printf("%c commits entry %d early\n", NAME(n), k)
		:: else
		fi
	}
}

/* --- Read leases: the holder ---------------------------------------------- */

/* read_lease_iterate(), read_lease_hold_on_event() */
inline revoke()
{
	d_step {
		(H.last_term == H.term || !RULE(RL1_present_term)) && REPORTS <= H.last;
		REPORTS = H.last + 1;
		cache = (RULE(kv_revoke) && HAS_WRITE(holder) -> 0 : cache);
		printf("%c reports that it has revoked up to entry %d\n", NAME(holder), H.last)
	}
}

/* read_lease_hold_flush() */
inline ask()
{
	d_step {
		REPORTS != 0 && T(H.term).leads;
		request.term = H.term;
		request.sender_start = start;
		request.index = REPORTS - 1;
		request.time = 0;
		printf("%c asks for a lease\n", NAME(holder))
	}
}

/* read_lease_hold_on_grant() */
inline receive_grant()
{
	d_step {
		grant.term == H.term && REPORTS != 0 && grant.time > lease &&
		(grant.sender_start == start || !RULE(RL4_grant));
		lease = grant.time;
		printf("%c has a lease for %d\n", NAME(holder), lease)
	}
}

/* kv_read_lease(). The holder never applies the write, which is the worst case. */
#define READS_OLD (lease > 0 && !is_marked)

/* The kernel caches whatever it may, after each step. */
inline fill_cache()
{
	if
	:: READS_OLD && cache < lease ->
		cache = (RULE(kv_timeout) -> lease : LEASE);
		printf("%c's kernel caches the file for %d\n", NAME(holder), cache)
	:: else
	fi
}

/* --- Read leases: the leader ---------------------------------------------- */

/* read_lease_grant_on_report(), sender_of() */
#define COUNTS(t, s, index) \
	(T(t).leads && (index) <= T(t).last && \
	 (T(t).h_start == (s) -> (index) >= T(t).h_revoked : !(RULE(RL4_report) && HOLDS(t))))

inline take_report(of_term, of_start, up_to)
{
	T(of_term).h_start = of_start;
	T(of_term).h_revoked = up_to;
	printf("%c hears that start %d of %c has revoked up to entry %d\n",
	       NAME(T(of_term).leader), of_start, NAME(holder), T(of_term).h_revoked)
}

/* While no lease lasts, a report could only make the leader ignore a request. */
inline receive_report(t, s)
{
	d_step {
		HOLDS(t) && T(t).reports[s] > T(t).h_revoked + 1 &&
		COUNTS(t, s, T(t).h_revoked + 1);
		take_report(t, s, T(t).h_revoked + 1)
	}
}

/* answer(). RL5 and RL6 may refuse a lease or cut it short, down to `most`. */
#define R T(request.term)
inline receive_request(most)
{
	d_step {
		request.term != 0 && COUNTS(request.term, request.sender_start, request.index) &&
		LEADER_LEASE(request.term) > 0 &&
		!(RULE(RL1_not_behind) && request.index < R.commit);
		take_report(request.term, request.sender_start, request.index);
		span = (RULE(RL3_leader_lease) -> MIN(most, LEADER_LEASE(request.term)) : most);
		R.h_offered = (HOLDS(request.term) -> R.h_offered : R.offered);
		R.h_until = (RULE(RL1_longest_lease) -> MAX(R.h_until, span) : span);
		printf("%c is bound by the lease for %d\n", NAME(R.leader), R.h_until);
		span = (RULE(RL2_drift) -> span * LEASE / ELECTION : span);
		if
		:: span > request.time && !(RULE(EC4_new_lease) && R.h_revoked < R.h_offered) ->
			grant.term = request.term;
			grant.sender_start = request.sender_start;
			grant.time = span - request.time;
			printf("%c sends the grant\n", NAME(R.leader))
		:: else
		fi
	}
}

/* --- The leader lease, elections and restarts ----------------------------- */

/* read_begin_round(), election_hear(). A round that arrives later would only
 * make the promise end later. */
inline round(n)
{
	d_step {
		T(1).leads && node[n].term == 1;
		node[n].no_vote = (RULE(leader_lease_promise) -> ELECTION : node[n].no_vote);
		node[n].no_candidacy = ELECTION;
		round_reply = LEASE;
		printf("%c answers a heartbeat of A\n", NAME(n))
	}
}

/* read_acknowledged() */
inline receive_round_reply()
{
	d_step {
		round_reply > leader_lease;
		leader_lease = round_reply;
		printf("A has the leader lease for %d\n", leader_lease)
	}
}

/* transfer_flush() */
inline hand_over()
{
	d_step {
		T(1).leads && T(2).noop == 0 && !has_handed_over &&
		!(RULE(RL3_no_transfer) && HOLDS(1));
		has_handed_over = true;
		printf("A tells a follower to stand\n")
	}
}

/* read_lease_grant_on_step_down(), election_follow() */
inline step_down(n)
{
	d_step {
		LEADS(n);
		node[n].no_vote = (RULE(RL3_no_vote) -> T(node[n].term).h_until : 0);
		node[n].no_candidacy = (RULE(RL3_no_candidacy) -> ELECTION : 0);
		T(node[n].term).leads = false;
		printf("%c steps down\n", NAME(n))
	}
}

/* election_must_refuse(). A promise to A does not forbid a vote for A. The first
 * entry may be the write, as if that had been proposed at once. */
inline elect(n, voter, is_write)
{
	d_step {
		T(2).noop == 0 && !LEADS(n) && !LEADS(voter) && MAY_APPEND(is_write) &&
		node[n].last >= node[voter].last &&
		node[n].saved == node[n].last && node[voter].saved == node[voter].last &&
		(has_handed_over ||
		 (node[n].no_candidacy == 0 && (n == A || node[voter].no_vote == 0)));
		node[n].term = 2;
		node[voter].term = 2;
		T(2).leader = n;
		T(2).leads = true;
		T(2).last = node[n].last;
		T(2).noop = node[n].last + 1;
		printf("%c wins term 2 with the vote of %c\n", NAME(n), NAME(voter));
		append_own(2, is_write)
	}
}

/* The real holder also gives up its lease here, but its kernel keeps the cache. */
inline follow(n)
{
	d_step {
		T(2).noop != 0 && node[n].term == 1 && !LEADS(n);
		node[n].term = 2;
		printf("%c learns of term 2\n", NAME(n))
	}
}

/* election_init(), kv_read_lease_start(). The kernel outlives the daemon. Other nodes
 * than the holder restart without limit, whenever they have something to forget. */
inline restart(n)
{
	d_step {
		(n == holder -> restarts < RESTARTS : LEADS(n) || node[n].no_vote > 0);
		printf("%c restarts\n", NAME(n));
		T(node[n].term).leads = T(node[n].term).leads && !LEADS(n);
		node[n].no_vote = (RULE(RL3_restart) -> ELECTION : 0);
		node[n].no_candidacy = ELECTION;
		if
		:: n == holder ->
			restarts++;
			start++;
			H.last = H.saved;
			H.last_term = (H.last < T(2).noop -> 1 : H.last_term);
			is_marked = HAS_WRITE(n) && RULE(kv_unknown);
			orphan = MAX(orphan, cache);
			cache = 0;
			lease = 0
		:: else
		fi
	}
}

/* --- Time ----------------------------------------------------------------- */

#define RUN(timer, pace) timer = (timer > (pace) -> timer - (pace) : 0)

/* The arguments are the paces of the leaders of terms 1 and 2. */
inline tick(first, second)
{
	d_step {
		(first == FAST || T(1).leads) && (second == FAST || HOLDS(2));
		printf("time passes: %d for the reader, %d for voters, %d and %d for the leaders\n",
		       SLOW, FAST, first, second);
		for (i : A .. C) {
			RUN(node[i].no_vote, FAST);
			RUN(node[i].no_candidacy, FAST)
		};
		RUN(leader_lease, first);
		RUN(round_reply, (RULE(leader_lease_from_sending) -> first : 0));
		RUN(T(1).h_until, first);
		RUN(T(2).h_until, second);
		RUN(lease, SLOW);
		RUN(cache, SLOW);
		RUN(orphan, SLOW);
		RUN(grant.time, (RULE(RL2_from_request) -> SLOW : 0));
		request.time = (RULE(RL2_from_request) -> MIN(request.time + SLOW, HELD_MAX) : 0)
	}
}

/* --- After each step ------------------------------------------------------ */

inline acknowledge()
{
	for (i : A .. C) {
		node[i].acked =
			(T(1).leads -> (node[i].term == 1 -> node[i].saved : node[i].acked) : 0)
	}
}

/* Clear what no later step can use, so that equal states merge. */
inline forget()
{
	for (i : 1 .. 2) {
		if
		:: !T(i).leads -> T(i).commit = 0; T(i).offered = 0; T(i).h_until = 0
		:: else
		fi;
		if
		:: !HOLDS(i) -> T(i).h_start = 0; T(i).h_revoked = 0; T(i).h_offered = 0
		:: else
		fi;
		T(i).offered = (T(i).offered > T(i).commit -> T(i).offered : 0);
		T(i).h_offered = (T(i).h_offered > T(i).h_revoked -> T(i).h_offered : 0);
		T(i).other_offer = (is_committed -> 0 : T(i).other_offer);
		for (k : 0 .. STARTS - 1) {
			T(i).offer[k] = (is_committed || H.term > i -> 0 : T(i).offer[k]);
			T(i).reports[k] =
				(T(i).leads || (H.term == i && k == start) -> T(i).reports[k] : 0)
		}
	};
	for (i : A .. C) {
		if
		:: T(2).noop != 0 || has_handed_over ->
			node[i].no_vote = 0; node[i].no_candidacy = 0
		:: else
		fi
	};
	if
	:: !T(1).leads || (has_handed_over && RULE(leader_lease_transfer)) ->
		leader_lease = 0;
		round_reply = 0;
		has_handed_over = has_handed_over && (T(1).leads || T(2).noop == 0)
	:: else
	fi;
	if
	:: request.term == 0 || !R.leads -> drop(request)
	:: else
	fi;
	if
	:: grant.time == 0 || grant.term < H.term -> drop(grant)
	:: else
	fi
}

#define FORBID(condition, text) if :: condition -> printf(text); assert(false) :: else fi

/* read_index_now(), read_at_commit_until(). A round can confirm a read of term 2 at
 * any time. */
#define READ_INDEX(t) MAX(MAX(T(t).commit, T(t).noop), (RULE(EC4_read_index) -> T(t).offered : 0))
#define READS_AT_COMMIT(t) \
	(LEADER_LEASE(t) > 0 && !(RULE(EC4_read_at_commit) && T(t).offered > T(t).commit))

inline check()
{
	FORBID(is_committed && READS_OLD, "broken: a stale read under a read lease\n");
	FORBID(is_committed && cache + orphan > 0, "broken: a stale read from the kernel\n");
	for (i : 1 .. 2) {
		FORBID(is_committed && READS_AT_COMMIT(i) && !COVERS(i, T(i).commit),
		       "broken: a stale read under the leader lease\n");
		FORBID(is_committed && T(i).leads && (i == 2 || LEADER_LEASE(i) > 0) &&
		       !COVERS(i, READ_INDEX(i)), "broken: a stale read index\n")
	}
}

/* spin.sh fails if the search never executes one of these assignments. */
byte witness;
inline expect(condition, number)
{
	if
	:: condition -> witness = number
	:: else
	fi
}

inline witnesses()
{
	/* The write is committed under a lease: by the leader, and early. */
	expect(WRITES == 0 || (lease > 0 && COVERS(1, T(1).commit)), 1);
	expect(WRITES == 0 || (lease > 0 && is_committed && T(1).leads && T(1).commit == 0), 2);
	/* A majority has the write, and the kernel still has the old content. */
	expect(WRITES == 0 || (cache > 0 && HAS_WRITE(A) && HAS_WRITE(C)), 3);
	/* A cache outlives its leader, and its daemon. */
	expect(cache > 0 && !T(1).leads && T(2).noop == 0, 4);
	expect(RESTARTS == 0 || orphan > 0, 5);
	/* The last start has a lease from a new leader, while the old one still leads. */
	expect(lease > 0 && restarts == RESTARTS && is_committed && T(1).leads && HOLDS(2), 6)
}

#define NODE_STEPS(n, x, y) \
	:: replicate(n) :: commit_early(n) :: step_down(n) :: follow(n) :: restart(n) \
	:: elect(n, x, false) :: elect(n, x, true) :: elect(n, y, false) :: elect(n, y, true)
#define LEADER_STEPS(t) \
	:: propose(t, false) :: propose(t, true) :: commit_next(t) \
	:: offer_to_holder(t) :: offer_to_other(t) \
	:: receive_report(t, start) :: receive_report(t, T(t).h_start)

active proctype cluster()
{
	if /* B and C are alike */
	:: holder = B
	:: holder = A
	fi;
	d_step {
		T(1).leads = true;
		printf("A leads term 1, and %c reads the file\n", NAME(holder))
	};
	do
	:: atomic {
		if
		NODE_STEPS(A, B, C) NODE_STEPS(B, A, C) NODE_STEPS(C, A, B)
		LEADER_STEPS(1) LEADER_STEPS(2)
		:: tick(SLOW, SLOW) :: tick(SLOW, FAST) :: tick(FAST, SLOW) :: tick(FAST, FAST)
		:: save() :: revoke() :: ask() :: receive_grant()
		:: receive_request(LEASE) :: receive_request(LEASE / 2)
		:: round(B) :: round(C) :: receive_round_reply() :: hand_over()
		fi;
		d_step {
			acknowledge(); fill_cache(); forget(); check(); witnesses();
			i = 0; k = 0; span = 0; witness = 0
		}
	}
	od
}
