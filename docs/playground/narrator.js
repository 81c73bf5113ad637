/* SPDX-License-Identifier: Apache-2.0 */
/* Says in words what an event was and what it has changed, by comparing two frames. */
/* global hasEntries, isLost, entryName, valueAt */
/* exported narrate, messageName */
"use strict";

/** @param {number} first @param {number} last */
const entryRange = (first, last) => first === last ? `entry ${last}` : `entries ${first}–${last}`;

/** @param {Message} m */
function messageName(m) {
	switch (m.kind) {
	case "pre-vote": case "vote":
		return `${m.kind} request for term ${m.term}`;
	case "pre-vote-reply": case "vote-reply":
		return `${m.reject ? "refusal of a " : ""}${m.kind.replace("-reply", "")} for term ${m.term}`;
	case "append":
		return hasEntries(m) ? `append of ${entryRange(m.index + 1, m.last)}` : "heartbeat";
	case "append-reply":
		return m.reject ? "rejection of an append" : `acknowledgment up to index ${m.index}`;
	case "read":
		return "request for a read index";
	case "read-reply":
		return m.reject ? "refusal of a read" : `read index ${m.index}`;
	case "snapshot":
		return `snapshot up to index ${m.index}`;
	default:
		return m.kind;
	}
}

/** @param {Message} m @param {RaftNode} n the receiver, before it got the message */
function whyRejected(m, n) {
	const lastTerm = n.log.length && n.log[n.log.length - 1].term;
	if (m.term < n.term || m.kind === "pre-vote" && m.term === n.term) {
		return `it is already in term ${n.term}`;
	} else if (m.kind === "append") {
		return `it does not have the preceding entry (index ${m.index}, term ${m.logTerm})`;
	} else if (m.kind === "read") {
		return "it is not the leader";
	} else if (m.term === n.term && n.vote) {
		return `it has already voted for n${n.vote} in this term`;
	} else if (m.logTerm < lastTerm || m.logTerm === lastTerm && m.index < n.log.length) {
		return "its own log is more up to date";
	}
	return n.role === "leader" ? "it is the leader itself" : "a leader may still be active";
}

/** @param {Frame} before @param {Frame} after @param {Message} m */
function describeDelivery(before, after, m) {
	const n = before.nodes[m.to - 1], what = `n${m.from}’s ${messageName(m)}`;
	if (isLost(before, m)) {
		return `${what} is lost, because ` +
			(n.role === "down" ? `n${n.id} is down.` : `the link to n${n.id} is cut.`);
	}
	const newestId = before.messages[before.messages.length - 1].id;
	const reply = after.messages.find(r => r.kind === `${m.kind}-reply` && r.id > newestId);
	if (reply && reply.reject) {
		return `n${n.id} rejects ${what}, because ${whyRejected(m, n)}.`;
	} else if (reply && m.kind === "pre-vote") {
		return `n${n.id} grants ${what}, because it hears no other leader.`;
	}
	return `n${n.id} receives ${what}.`;
}

/** @param {Frame} before @param {Frame} after */
function describeCommand(before, after) {
	const [name, a, b] = after.command;
	const [m] = before.messages.filter(other => other.id === a);
	const message = () => `n${m.from}’s ${messageName(m)}, sent to n${m.to}`;
	switch (name) {
	case "deliver": return describeDelivery(before, after, m);
	case "drop": return `The network drops ${message()}.`;
	case "hold": return `The network delays ${message()}.`;
	case "release": return `The network releases ${message()}.`;
	case "duplicate": return `The network duplicates ${message()}.`;
	case "sync": return `n${a} syncs its disk, so it can now rely on what it has saved.`;
	case "crash": return `n${a} crashes and loses everything that is not on its disk.`;
	case "restart": return `n${a} restarts as a follower, from what is on its disk.`;
	case "compact": return `n${a} compacts its log.`;
	case "write": return `The client sends ${b > 1 ? `${b} writes` : "a write"} to n${a}.`;
	case "read": return `The client reads on n${a}, which first needs a confirmed read index.`;
	case "cut": return `The link between n${a} and n${b} is cut.`;
	case "mend": return `The link between n${a} and n${b} works again.`;
	case "isolate": return `n${a} is cut off from all other nodes.`;
	case "heal": return "All links work again.";
	case "add": return `n${a} adds a learner, which receives the log but has no vote.`;
	case "promote": return `n${b} has caught up, so n${a} begins to make it a voter.`;
	case "leave": return `The joint configuration is committed, so n${a} moves to the new one.`;
	default:
		return after.nodes[a - 1].role === "leader" ?
			`n${a} sends heartbeats, so that no follower starts an election.` :
			`The timer of n${a} expires.`;
	}
}

/** @param {RaftNode} n @param {string} reason as raft_reason_text() gives it */
function describeRole(n, reason) {
	switch (reason) {
	case "election timeout":
		return `has heard no leader${n.role === "follower" ? "" : ", so it asks for pre-votes"}`;
	case "pre-vote won": return `has enough pre-votes, so it becomes a candidate in term ${n.term}`;
	case "pre-vote lost": return "cannot win a majority, so it remains a follower";
	case "vote won": return `counts a majority of votes, so it becomes the leader of term ${n.term}`;
	case "higher term": return `adopts the higher term ${n.term}`;
	case "leader heard": return `now follows n${n.leader} in term ${n.term}`;
	case "no quorum": return "steps down, because no majority has answered it";
	default: return `is now a ${n.role} (${reason})`;
	}
}

/** @param {RaftNode} old @param {RaftNode} n */
function describeChanges(old, n) {
	if (n.base > old.base) {
		return [`replaces its log up to index ${n.base} with a snapshot`];
	}
	const changes = [];
	const differs = old.log.findIndex((entry, i) => !n.log[i] || n.log[i].term !== entry.term);
	const kept = differs < 0 ? old.log.length : differs;
	/** @param {Entry[]} log */
	const tail = log =>
		`${entryRange(kept + 1, log.length)} (${log.slice(kept).map(entryName).join(", ")})`;
	if (n.vote && n.vote !== n.id && (n.vote !== old.vote || n.term !== old.term)) {
		changes.push(`votes for n${n.vote}`);
	}
	if (kept < old.log.length) {
		changes.push(`drops ${tail(old.log)} to match what the leader has sent`);
	}
	if (kept < n.log.length) {
		changes.push(`appends ${tail(n.log)}`);
	}
	if (n.commit > old.commit) {
		changes.push(`commits ${entryRange(old.commit + 1, n.commit)}, ` + (n.role === "leader" ?
			"which a majority has saved" : "following the leader’s commit index"));
	}
	return changes;
}

/** @param {Frame} before @param {Frame} after @param {RoleChange[]} roles */
function narrate(before, after, roles) {
	const snapshots = after.messages.filter(
		m => m.kind === "snapshot" && !before.messages.some(old => old.id === m.id));
	const effects = before.nodes.flatMap((old, i) => {
		const n = after.nodes[i];
		return n === old || n.role === "down" ? [] : [
			...roles.filter(r => r.node === n.id).map(r => describeRole(n, r.reason)),
			...describeChanges(old, n),
			...snapshots.filter(m => m.from === n.id).map(m =>
				`sends a snapshot, because it has discarded the entries that n${m.to} needs`),
			...after.reads.filter(r => r.node === n.id).map(r => r.failed ?
				"fails the read, because no majority has confirmed a leader" :
				`answers the read with x=${valueAt(n.log, n.applied)}`),
		].map((effect, k) => `${k ? "It" : `n${n.id}`} ${effect}.`);
	});
	const isRoutine = ["deliver", "tick", "sync", "drop"].includes(after.command[0]);
	return {
		text: [describeCommand(before, after), ...effects].join(" "),
		isNotable: effects.length > 0 || !isRoutine,
	};
}
