/* SPDX-License-Identifier: Apache-2.0 */
/* Stories that lead to the harm of a bug from tests/PITFALLS.md. Each plays the same faults with
 * and without its bug. playground.mk builds a core for each line with `patch`. */
/* global hasEntries */
/* exported BUGS */
"use strict";

/** @type {Story[]} */
const BUGS = [{
	id: "figure-8",
	title: "Figure 8",
	section: "4. Consistency and recovery",
	patch: "15",
	about: `A leader commits an entry of an earlier term by counting its copies. Seen in LogCabin
		and PySyncObj.`,
	size: 5,
	messageEntries: 1,
	play(s) {
		s.begin();
		s.say(`Is an entry safe as soon as a majority has it? Figure 8 of the Raft paper shows that
			it is not. Watch index 2.`);
		s.drops = m => m.from === 1 && m.to !== 2;
		s.act("write", 1);
		s.until(() => s.node(2).saved === 2);
		s.act("crash", 1);
		s.say("n1 appends x=1 and crashes. The entry has reached only n2.");
		s.elect(5);
		s.until(() => s.node(5).saved === 2);
		s.act("crash", 5);
		s.each("drop", m => m.from === 5);
		s.say("n3 and n4 elect n5. It puts its own entry at index 2, and crashes too.");
		s.drops = m => hasEntries(m) && (m.last > 2 || m.to === 4);
		s.act("restart", 1);
		s.elect(1);
		s.until(() => s.node(3).saved === 2);
		s.wait(40);
		s.say(`n1 returns, is elected, and copies x=1 to n3. Three of five nodes have it. Correct
			Raft waits until an entry of the current term has a majority. With the bug, n1 commits x=1
			now.`);
		s.act("crash", 1);
		s.each("drop", m => m.from === 1);
		s.drops = () => false;
		s.act("restart", 5);
		s.elect(5);
		s.untilApplied(3);
		s.say(`n1 crashes again. n5 returns and wins, because its last entry has a higher term than
			those of its voters. It overwrites x=1, which is harmless only if x=1 was not committed.`);
	},
}, {
	id: "double-vote",
	title: "Vote counted twice",
	section: "2. Election",
	patch: "05",
	about: "A candidate counts replies instead of voters. Seen in xraft.",
	size: 5,
	play(s) {
		s.say("A network may deliver a message twice. A candidate needs three of these five votes.");
		s.standTogether(1, 5);
		s.each("drop", m => m.kind === "vote" && !(m.from === 1 ? [2] : [3, 4]).includes(m.to));
		s.say("n1 and n5 become candidates together. n1 reaches only n2, and n5 reaches n3 and n4.");
		s.each("release", m => m.kind === "vote");
		s.untilSent(m => m.kind === "vote-reply" && m.to === 1);
		s.each("duplicate", m => m.kind === "vote-reply" && m.to === 1);
		s.say("n2 votes for n1, and the network duplicates that vote.");
		s.elect(5);
		s.say(`n5 wins with three real votes. Correct Raft counts two votes for n1. The bug counts
			three.`);
	},
}, {
	id: "forgotten-vote",
	title: "Forgotten vote",
	section: "8. Persistence and batching",
	patch: "14",
	about: "A node with an empty log does not save its vote. Seen in TiKV.",
	size: 3,
	play(s) {
		s.act("cut", 1, 3);
		s.say("n1 and n3 cannot reach each other, so the vote of n2 decides the election.");
		s.standTogether(1, 3);
		s.each("release", m => m.kind === "vote" && (m.from === 1 || m.to === 1));
		s.elect(1);
		s.say("Both become candidates. The request of n3 is delayed, so n2 votes for n1.");
		s.act("cut", 1, 2);
		s.act("crash", 2);
		s.act("restart", 2);
		s.say(`n2 loses its link to n1, crashes and restarts. Look at its vote beside its log:
			correct Raft has saved it, and the bug has not.`);
		s.drops = m => m.kind === "pre-vote";
		s.act("timeout", 2); // a restarted node refuses all votes for one election timeout
		s.each("release", m => m.kind === "vote");
		s.wait(70);
		s.say(`An election timeout passes on n2, and the delayed request arrives. Correct Raft
			refuses a second vote in term 1. The bug grants it.`);
	},
}, {
	id: "blind-commit",
	title: "Blind commit",
	section: "4. Consistency and recovery",
	patch: "18",
	about: `A follower commits entries that it has not compared with the leader’s. Seen in CCF and
		ScyllaDB.`,
	size: 3,
	play(s) {
		s.begin();
		s.say("A heartbeat says how far the log is committed. But whose log does it mean?");
		s.act("isolate", 1);
		s.act("write", 1);
		s.elect(2);
		s.untilApplied(2, 2, 3);
		s.say("n1 is cut off and appends x=1 at index 2. The others commit a different entry there.");
		s.act("heal");
		s.until(() => s.node(1).leader === 2, hasEntries);
		s.say(`A heartbeat reaches n1. It proves that the logs agree up to index 1, and carries the
			commit index 2. Correct Raft stops at 1. The bug commits x=1.`);
		s.wait(200);
		s.say("n2 sends its entry 2. n1 can replace x=1 only if it has not committed it.");
	},
}, {
	id: "late-append",
	title: "Late append",
	section: "3. Replication",
	patch: "20",
	about: `A follower truncates its log for entries that it already has. Seen in hashicorp/raft
		and openraft.`,
	size: 3,
	play(s) {
		s.begin();
		s.act("cut", 1, 3);
		s.say("n1 cannot reach n3, so each commit depends on the disk of n2.");
		s.act("write", 1);
		const [first] = s.timeline.frame.messages.filter(m => hasEntries(m) && m.to === 2);
		s.act("duplicate", first.id);
		s.act("hold", first.id);
		s.act("write", 1);
		s.drops = m => m.kind === "append" && !hasEntries(m);
		s.untilApplied(3, 1);
		s.say("n1 commits x=1 and x=2. A duplicate of the message with x=1 is stuck in the network.");
		s.act("crash", 1);
		s.act("release", first.id);
		s.wait(60);
		s.say(`n1 crashes, and the duplicate arrives. Correct Raft finds no conflict and changes
			nothing. The bug writes x=1 again, and cuts off what follows it.`);
		s.drops = () => false;
		s.elect(2);
		s.untilApplied(s.node(2).log.length);
		s.say("n2 is elected, and its log becomes the log of the cluster. Is x=2 still in it?");
	},
}, {
	id: "stale-read",
	title: "Stale read",
	section: "5. Set and Get",
	patch: "55",
	about: `A new leader answers reads before it knows what is committed. Seen in etcd and
		RedisRaft.`,
	size: 3,
	play(s) {
		s.begin();
		s.say("A new leader has all committed entries, but may not know that they are committed.");
		s.act("write", 1);
		s.untilApplied(2, 1);
		s.act("crash", 1);
		s.each("drop", m => m.from === 1);
		s.say("n1 commits x=1, confirms it to the client, and crashes before it tells the others.");
		s.elect(2);
		s.each("drop", hasEntries);
		s.say("n2 is elected with a commit index of 1. The first message with its no-op is lost.");
		s.act("read", 2);
		s.until(frame => frame.reads.length > 0);
		s.say(`A client reads on n2. Correct Raft waits until the no-op is committed. The bug answers
			as soon as a heartbeat confirms that n2 leads.`);
	},
}];
