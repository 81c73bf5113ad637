/* SPDX-License-Identifier: Apache-2.0 */
/* coverage_marks.h - the situations that a batch of seeds must reach.
 *
 * A check proves nothing if no run reaches its situation any more. So the simulator counts each
 * such situation under a mark, like TigerBeetle's. It observes the daemon from outside, through
 * the functions that sim.mk wraps, so the daemon's code contains no marks.
 *
 * The table gives, for 1,000 seeds without a demanded feature, how many runs hit a mark and how
 * often it is hit in all. `make sim` prints both numbers. A batch must reach about a third of
 * them, which leaves room for chance and for changes to the daemon. A mark is demanded only of
 * a batch that is large enough to hit it in 19 runs. */
#ifndef TESTS_SIM_COVERAGE_MARKS_H
#define TESTS_SIM_COVERAGE_MARKS_H

#include <stdbool.h>
#include <stdint.h>

/* Each line has a mark, its name, its runs and its hits. With 0 runs it is only counted. */
/* clang-format off */
#define COVERAGE_MARKS(X) \
	X(MARK_STEPS, "steps", 1000, 76000000) \
	X(MARK_ELECTIONS, "elections", 1000, 4000) \
	X(MARK_COMMITS, "commits", 1000, 480000) \
	X(MARK_MESSAGES, "messages", 970, 8600000) \
	X(MARK_LOST, "lost", 400, 110000) \
	X(MARK_DUPLICATED, "duplicated", 310, 170000) \
	X(MARK_REORDERED, "reordered", 330, 190000) \
	X(MARK_BROKEN, "broken connections", 810, 11000) \
	X(MARK_PARTITIONS, "partitions", 620, 3900) \
	X(MARK_KILLS, "kills", 630, 2300) \
	X(MARK_POWER_CUTS, "power cuts", 460, 2200) \
	X(MARK_RESTARTS, "restarts", 810, 5100) \
	X(MARK_STOPS, "clean stops", 120, 350) \
	X(MARK_OUTAGES, "long outages", 210, 670) \
	X(MARK_PAUSES, "pauses", 290, 1500) \
	X(MARK_WIPES, "wipes", 80, 89) \
	X(MARK_STALLS, "stalled disks", 210, 1500) \
	X(MARK_SYNC_FAILS, "failed syncs", 68, 240) \
	X(MARK_FULLS, "full disks", 150, 1200) \
	X(MARK_CORRUPTIONS, "corrupted bytes", 110, 150) \
	X(MARK_SILENT_CHANGES, "silent changes", 88, 270) \
	X(MARK_SILENT_CHANGES_OF_LEADERS, "silent changes on a leader", 57, 110) \
	X(MARK_ROTS, "rotten blocks", 27, 65) \
	X(MARK_ROTS_OF_LEADERS, "rotten blocks on a leader", 14, 26) \
	X(MARK_WRONG_SNAPSHOTS, "wrong snapshots received", 13, 19) \
	X(MARK_DISCARDS_BY_VERDICT, "states discarded by a verdict", 57, 83) \
	X(MARK_DISCARDS_OF_ROT, "states discarded for rot", 25, 39) \
	X(MARK_DISCARDS_OF_WRONG, "states discarded as unreadable", 14, 14) \
	X(MARK_GIVEN_UP, "runs that lost their quorum to state faults", 0, 0) \
	X(MARK_REPAIRS_AWAITED, "damaged nodes that await their turn", 42, 65) \
	X(MARK_REPAIRS_SPARED, "such nodes that a snapshot has repaired", 0, 0) \
	X(MARK_REPAIRS, "repairs", 120, 190) \
	X(MARK_TORN, "torn writes", 490, 1800) \
	X(MARK_CLOCK_JUMPS, "clock jumps", 490, 9000) \
	X(MARK_OLD_DISKS, "restored disks", 130, 170) \
	X(MARK_OLD_DISKS_REPLACED_LEADER, "restored disks that meet a replaced leader", 61, 65) \
	X(MARK_OLD_DISKS_OTHER_MEMBERS, "restored disks that list other members", 0, 0) \
	X(MARK_OLD_DISKS_NEW_VOTERS, "restored disks that lack a voter", 0, 0) \
	X(MARK_SNAPSHOTS, "snapshots", 500, 1100) \
	X(MARK_INSTALLS, "installs", 490, 1100) \
	X(MARK_MEMBERSHIP_CHANGES, "membership changes", 160, 290) \
	X(MARK_TRANSFERS, "transfers", 230, 660) \
	X(MARK_MEMBERS_MARKED, "marks set or removed", 110, 610) \
	X(MARK_DEMOTIONS, "demotions", 36, 52) \
	X(MARK_RAISES, "raised levels", 87, 97) \
	X(MARK_OPERATIONS, "operations", 890, 400000) \
	X(MARK_CHANGES, "changes acknowledged", 1000, 100000) \
	X(MARK_CHANGES_REFUSED, "changes refused", 790, 220000) \
	X(MARK_CHANGES_UNKNOWN, "changes of unknown outcome", 780, 4500) \
	X(MARK_INTERRUPTS, "interrupts", 440, 830) \
	X(MARK_FRESH, "fresh reads", 890, 46000) \
	X(MARK_STRICT, "strict reads", 890, 16000) \
	X(MARK_LOCAL, "local reads", 730, 5700) \
	X(MARK_FELL_BACK, "reads that fell back", 590, 10000) \
	X(MARK_READS_REFUSED, "reads refused", 830, 15000) \
	X(MARK_STATES, "states compared", 870, 1100000) \
	X(MARK_AUDITS, "audits", 890, 6700) \
	X(MARK_HISTORIES, "histories judged", 890, 4000) \
	X(MARK_UNDECIDED, "histories undecided", 0, 0) \
	X(MARK_LOCKS_SHARED, "shared locks", 280, 6200) \
	X(MARK_LOCKS_EXCLUSIVE, "exclusive locks", 280, 5400) \
	X(MARK_LOCKS_REFUSED, "locks refused", 97, 1100) \
	X(MARK_LOCKS_INTERRUPTED, "lock requests interrupted", 100, 610) \
	X(MARK_LOCKS_TIMED_OUT, "lock requests timed out", 40, 710) \
	X(MARK_LOCKS_LOST, "locks lost with their session", 93, 260) \
	X(MARK_DEADLOCKS, "deadlocks", 18, 26) \
	X(MARK_WAITS, "waits served", 130, 2400) \
	X(MARK_WAITS_ELECTION, "waits served after an election", 86, 530) \
	X(MARK_WAITS_SNAPSHOT, "waits served after a snapshot", 9, 15) \
	X(MARK_WAITS_RENEWED, "waits renewed in a new session", 32, 81) \
	X(MARK_UNLOCKS, "unlocks", 140, 4300) \
	X(MARK_RELEASES, "handles released", 140, 4000) \
	X(MARK_LOCKED_WRITES, "writes under a lock", 250, 17000) \
	X(MARK_FENCED_WRITES, "writes fenced", 34, 100) \
	X(MARK_HARD_CHANGES, "hard changes", 290, 24000) \
	X(MARK_HARD_CHANGES_LATE, "hard changes beyond the timeout", 40, 96) \
	X(MARK_HARD_CHANGES_RENEWED, "hard changes in a later session", 38, 69) \
	X(MARK_HARD_CHANGES_SNAPSHOT, "hard changes over a snapshot", 18, 30) \
	X(MARK_HARD_CHANGES_FENCED, "hard changes fenced", 27, 110) \
	X(MARK_LOCKS_BACK, "locks that came back", 88, 930) \
	X(MARK_LOCKS_BACK_TOGETHER, "returns of several locks", 22, 39) \
	X(MARK_LOCKS_BACK_TWICE, "locks that came back twice", 0, 0) \
	X(MARK_LOCKS_BACK_ONE_NODE, "locks of one node that came back", 5, 5) \
	X(MARK_LOCKS_LOCAL, "locks granted locally", 90, 980) \
	X(MARK_LOCKS_BACK_LOCAL, "changes under local locks that came back", 29, 200) \
	X(MARK_TAKEOVERS, "takeovers", 110, 480) \
	X(MARK_RUNS, "runs", 200, 1100) \
	X(MARK_RUNS_AFTER_LOSS, "runs after a lost lock", 130, 340) \
	X(MARK_REGISTRATIONS, "files registered", 130, 5800) \
	X(MARK_REGISTRATIONS_REFUSED, "registrations refused", 120, 9400) \
	X(MARK_REGISTRATIONS_LATE, "registrations after the close", 48, 160) \
	X(MARK_REGISTRATIONS_LOST, "registrations lost with a session", 110, 530) \
	X(MARK_REGISTRATIONS_ELECTION, "registrations over an election", 120, 1100) \
	X(MARK_REGISTRATIONS_SNAPSHOT, "registrations over a snapshot", 22, 47) \
	X(MARK_REGISTRATION_WAITS, "holders told of their loss", 78, 1200) \
	X(MARK_REGISTRY_READS, "reads of registered names", 170, 330000) \
	X(MARK_EARLY_COMMITS, "early commits", 850, 75000) \
	X(MARK_LEASES, "leases granted or renewed", 780, 230000) \
	X(MARK_LEASES_OF_DEAD, "leases that outlived their node", 350, 810) \
	X(MARK_LEASED_COMMITS, "commits under a lease", 760, 200000) \
	X(MARK_LEASED_READS, "reads by a lease alone", 620, 9000) \
	X(MARK_LEASED_READS_BEHIND, "such reads on a node that lags", 100, 180) \
	X(MARK_STATS, "stats", 190, 240000) \
	X(MARK_STATS_CACHED, "stats by the kernel alone", 120, 67000) \
	X(MARK_STATS_PAUSED, "stats with a paused daemon", 11, 230) \
	X(MARK_STATS_DEAD, "stats with a dead daemon", 5, 160) \
	X(MARK_REVOCATIONS, "inodes revoked", 230, 55000) \
	X(MARK_REVOCATIONS_MISSED, "revocations of unknown inodes", 44, 1900) \
	X(MARK_DISCARDS, "promises discarded", 190, 6800) \
	X(MARK_FORGETS, "inodes forgotten", 270, 23000) \
	X(MARK_CLOSED_DIRECTORY_WAITS, "waits at a closed directory", 90, 1900) \
	X(MARK_ROUNDS, "rounds of verification", 670, 1700) \
	X(MARK_ROUNDS_INCOMPLETE, "incomplete rounds", 410, 720) \
	X(MARK_ROUNDS_DIFFERENT, "rounds that outvoted a member", 64, 110) \
	X(MARK_ROUNDS_UNDECIDED, "undecided rounds", 33, 100) \
	X(MARK_HEALTHY_OUTVOTED, "verdicts that outvote a healthy state", 0, 0) \
	X(MARK_SNAPSHOTS_WITHHELD, "snapshots that a suspect leader withholds", 6, 990) \
	X(MARK_MARKED_WINS, "elections of marked voters", 73, 140) \
	X(MARK_MARKED_ATTEMPTS, "hand-overs begun because of a mark", 66, 140) \
	X(MARK_MARKED_IN_TIME, "hand-overs within their limit", 63, 98) \
	X(MARK_QUOTA_LIMITS, "limits set on directories", 150, 2800) \
	X(MARK_QUOTA_REFUSALS, "changes beyond such a limit", 110, 2500) \
	X(MARK_QUOTA_CROSSINGS, "changes across such a boundary", 100, 500) \
	X(MARK_ROLLBACKS, "rollbacks that all peers know of", 55, 87) \
	X(MARK_ROLLBACKS_UNKNOWN, "rollbacks that not all peers know of", 35, 43) \
	X(MARK_ROLLBACKS_OF_LEADERS, "rollbacks of leaders", 16, 17) \
	X(MARK_CONDITIONAL_SETS, "conditional sets", 99, 12000) \
	X(MARK_LARGE_WRITES, "large writes on slow lines", 41, 130) \
	X(MARK_LARGE_WRITES_LATE, "soft writes beyond the timeout", 24, 52) \
	X(MARK_REFERENCES, "references resolved", 400, 73000) \
	X(MARK_REFERENCES_MISSED, "references without a payload", 160, 3500) \
	X(MARK_EXCUSED, "answers excused by a state fault", 82, 2300)
/* clang-format on */

#define MARK_CONSTANT(mark, name, runs, hits) mark,
enum mark { COVERAGE_MARKS(MARK_CONSTANT) MARK_COUNT };

const char *mark_name(enum mark mark);

/* These refer to the current run. */
void mark_hit(enum mark mark);
uint64_t mark_hits(enum mark mark);

/* The marks of a batch. It begins as all zeros. */
struct mark_totals {
	uint64_t seeds;
	uint64_t runs[MARK_COUNT];
	uint64_t hits[MARK_COUNT];
};

void marks_add_run(struct mark_totals *t, const uint64_t *hits);
void marks_print(const struct mark_totals *t);
/* Has the batch hit each mark often enough? Print those that it has missed. */
bool marks_are_reached(const struct mark_totals *t);

#endif
