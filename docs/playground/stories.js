/* SPDX-License-Identifier: Apache-2.0 */
/* The stories for the stages of docs/learn-raft.md. */
/* global leaderOf, hasEntries */
/* exported STORIES */
"use strict";

/** @type {Story[]} */
const STORIES = [{
	id: "election",
	title: "Election",
	section: "2. Election",
	size: 3,
	seed: 3, // only one node times out
	play(s) {
		s.say(`Three nodes must agree on one log, so they need a leader. Each waits for a random
			time, which the ring around it shows. Press Next to let time pass.`);
		s.untilSent(m => m.kind === "pre-vote");
		const id = s.timeline.frame.messages[0].from;
		s.say(`The timer of n${id} expires first. It asks the others whether they would vote for
			it. This pre-vote keeps a node that cannot win from disturbing the cluster.`);
		s.untilSent(m => m.kind === "vote");
		s.say(`They would. n${id} becomes a candidate: it begins term 1, saves its vote for itself,
			and asks for real votes.`);
		s.elect(id);
		s.say(`Two votes of three are a majority, so n${id} leads. Each node has only one vote in a
			term, so no other node can win term 1.`);
		s.untilApplied(1);
		s.say(`The new leader commits an empty entry, the no-op. From now on, its heartbeats reset
			the timers of the followers.`);
	},
}, {
	id: "split-vote",
	title: "Split vote",
	section: "2. Election",
	size: 5,
	seed: 3, // only one node times out after the split
	play(s) {
		s.act("crash", 3);
		s.say(`n3 is down, but a leader still needs three votes. What happens if two timers expire
			at the same moment?`);
		s.standTogether(1, 5);
		s.say(`n1 and n5 time out together. A pre-vote is no promise, so both get enough of them.
			Both become candidates in term 1, and vote for themselves.`);
		s.each("release", m => m.to === (m.from === 1 ? 2 : 4));
		s.until(() => s.node(2).vote > 0 && s.node(4).vote > 0);
		s.each("release", m => m.due === Infinity);
		s.wait(100);
		s.say(`n2 hears n1 first, and n4 hears n5 first. Each candidate has two votes, and no node
			may vote again. The vote is split, so term 1 will never have a leader.`);
		s.untilSent(m => m.kind === "pre-vote");
		const id = s.timeline.frame.messages[0].from;
		s.say(`Each node has drawn a new random timeout, which makes another tie unlikely. This
			time, n${id} is ahead of the others.`);
		s.untilApplied(1);
		s.say(`n${id} wins term 2. The split vote has cost one election timeout, and nothing else.`);
	},
}, {
	id: "replication",
	title: "Replication",
	section: "3. Replication",
	size: 3,
	play(s) {
		s.begin();
		s.say("n1 is the leader. The cluster stores one number, x, and a client wants to set it.");
		s.act("write", 1);
		s.wait(15);
		s.say(`n1 appends x=1 to its log. It saves the entry and sends it to the followers at the
			same time. The client has no answer yet.`);
		s.untilApplied(2, 1);
		s.say(`A follower saves the entry and acknowledges it. Two of three disks are a majority,
			so n1 commits the entry and can answer the client.`);
		s.untilApplied(2);
		s.say("The next message carries the new commit index, and the followers apply x=1 too.");
		s.act("crash", 3);
		s.act("write", 1);
		s.untilApplied(3);
		s.say("n3 crashes. The other two are still a majority, so they commit x=2 without it.");
	},
}, {
	id: "recovery",
	title: "Recovery",
	section: "4. Consistency and recovery",
	size: 3,
	play(s) {
		s.begin();
		s.act("write", 1);
		s.untilApplied(2);
		s.say("All nodes have committed x=1. What happens to a write that reaches no majority?");
		s.act("isolate", 1);
		s.act("write", 1);
		s.wait(60);
		s.say("n1 is cut off, but does not know it yet. It appends x=2, which it cannot commit.");
		s.elect(2);
		s.act("write", 2);
		s.untilApplied(4, 2, 3);
		s.say(`n1 steps down. The other two elect n2 and commit x=3. The logs now disagree at
			index 3.`);
		s.act("heal");
		s.untilApplied(4);
		s.say(`The links are repaired. n1 drops x=2 and takes the entries of the leader. That is
			safe, because x=2 was never confirmed to its client.`);
	},
}, {
	id: "set-and-get",
	title: "Set and Get",
	section: "5. Set and Get",
	size: 3,
	play(s) {
		s.begin();
		s.say("A read must see every write that was confirmed before it, on any node.");
		s.act("write", 1);
		s.untilApplied(2, 1);
		s.say("n1 commits x=1 and confirms it. At this moment, n3 still has x=0.");
		s.act("read", 3);
		s.untilSent(m => m.kind === "read-reply");
		s.say(`A client reads on n3, which asks the leader for a read index. n1 checks with a
			round of heartbeats that it still leads, and replies with its commit index.`);
		s.until(frame => frame.reads.length > 0);
		s.say("n3 has applied its log up to that index, so it answers x=1. A read adds no entry.");
		s.act("isolate", 1);
		s.act("read", 1);
		s.until(frame => frame.reads.length > 0);
		s.say(`Now n1 is cut off, and a client reads there. No majority confirms that n1 still
			leads, so the read fails instead of returning a value that may be stale.`);
	},
}, {
	id: "failover",
	title: "Failover",
	section: "6. Several machines and failover",
	size: 5,
	seed: 3, // only one node times out
	play(s) {
		s.begin();
		s.act("write", 1);
		s.untilApplied(2);
		s.say("Five nodes have committed x=1. They can lose any two, including the leader.");
		s.act("crash", 1);
		s.act("crash", 2);
		s.wait(100);
		s.say("n1 and n2 crash. The heartbeats stop, and the election timers run down.");
		s.untilApplied(3);
		const { id } = /** @type {RaftNode} */ (leaderOf(s.timeline.frame));
		s.say(`n${id} wins all three remaining votes. Nodes vote only for a log that is at least
			as up to date as their own, so every possible winner has x=1.`);
		s.act("write", id);
		s.untilApplied(4);
		s.say("Writes work again: the three nodes commit x=2.");
		s.act("restart", 1);
		s.act("restart", 2);
		s.untilApplied(4);
		s.say("n1 and n2 restart. They see the higher term, follow the new leader and catch up.");
	},
}, {
	id: "snapshots",
	title: "Snapshots",
	section: "7. Snapshots",
	size: 3,
	play(s) {
		s.begin();
		s.act("crash", 3);
		s.say("A log cannot grow forever. But n3 is down, and will need what it has missed.");
		s.act("write", 1, 4);
		s.untilApplied(5);
		s.say("The other two commit four writes.");
		s.act("compact", 1);
		s.act("compact", 2);
		s.say("They compact their logs: they discard the entries and keep only the result, x=4.");
		s.act("restart", 3);
		s.untilSent(m => m.kind === "snapshot");
		s.wait(45);
		s.say("n3 restarts and needs entry 2, which is gone. So n1 sends a snapshot of its state.");
		s.untilApplied(5);
		s.act("write", 1);
		s.untilApplied(6);
		s.say("n3 installs the snapshot. The next write reaches it as an ordinary entry.");
	},
}, {
	id: "batching",
	title: "Batching",
	section: "8. Persistence and batching",
	size: 3,
	play(s) {
		s.begin();
		s.say("An entry counts only when it is on disk, and syncing a disk is slow.");
		s.act("write", 1, 5);
		s.say("Five writes arrive together. They are dashed, because they are only in memory.");
		s.until(frame => !frame.messages.some(hasEntries));
		s.say("One sync saves all five on n1, and one message carries them to each follower.");
		s.untilApplied(6);
		s.say("Each follower syncs once, too. Five writes are committed for the cost of one.");
		s.act("write", 1);
		[1, 2, 3].forEach(id => s.act("crash", id));
		s.wait(60);
		s.say(`A sixth write arrives, but the power fails everywhere before it is saved. The disks
			keep the five confirmed writes.`);
		[1, 2, 3].forEach(id => s.act("restart", id));
		s.untilApplied(7);
		s.say(`The nodes restart with an old commit index. A new leader commits its no-op, and so they
			learn again that the five writes are committed.`);
	},
}, {
	id: "membership",
	title: "Membership",
	section: "9. Membership",
	size: 3,
	play(s) {
		s.begin();
		s.act("write", 1);
		s.untilApplied(2);
		s.say("The list of members is replicated like any other data: by entries in the log.");
		s.act("add", 1);
		s.until(() => s.node(4).commit === 3);
		s.say("n4 joins as a learner. It has no vote, so no write waits while it catches up.");
		s.untilApplied(4, 1);
		s.say(`n1 commits a joint configuration. While it is in force, every decision needs a
			majority of the three old voters and a majority of the four new ones.`);
		s.untilApplied(5);
		s.say(`The new configuration follows. At no time could the old and the new voters decide
			independently of each other.`);
	},
}];
