/* SPDX-License-Identifier: Apache-2.0 */
/* The world around the cores: time, disks and the network. It is deterministic, so the same
 * commands always produce the same frames. */
/* global Core, Judge, narrate, linkName, isLost, leaderOf */
/* exported Cluster */
"use strict";

const NODES_MAX = 7, ENTRIES_MAX = 200;
const MESSAGES_MAX = 200; // more duplicates could overflow the queues of core_cluster.h
const DISK_MS = 12, NETWORK_MS = 30, SNAPSHOT_MS = 90;
const BOOT_MS = 1000; // the time at which core_cluster_new() starts the clocks

/**
 * By the numbers of base/status.h.
 * @type {Record<number, string>}
 */
const REFUSALS = {
	[-2]: "it is not the leader",
	[-3]: "it has not committed an entry of its own term yet",
	[-4]: "too many requests are waiting",
	[-6]: "the previous membership change is not complete",
};

class Cluster {
	/** @param {Setup} setup @param {string} coreName */
	constructor(setup, coreName) {
		this.core = new Core(coreName);
		this.judge = new Judge();
		this.size = setup.size;
		this.now = 0;
		this.messageCount = 0;
		/**
		 * How far the clock of each node is ahead, by its id.
		 * @type {number[]}
		 */
		this.clockOffset = Array(NODES_MAX + 1).fill(BOOT_MS);
		/** @type {number[]} */
		this.diskDue = Array(NODES_MAX + 1).fill(Infinity);
		/**
		 * Includes those that have not been added yet.
		 * @type {RaftNode[]}
		 */
		this.nodes = [];
		/** @type {Message[]} */
		this.messages = [];
		/** @type {Set<string>} */
		this.cuts = new Set();
		/**
		 * Reads that wait until their node has applied the read index.
		 * @type {Read[]}
		 */
		this.reads = [];
		const voters = (2 << setup.size) - 2;
		this.core.call.create(NODES_MAX, voters, setup.messageEntries || 8, setup.seed || 1);
		this.absorb();
		/** @type {Frame} */
		this.frame = {
			command: ["begin"], now: 0, nodes: this.nodes.slice(0, this.size), messages: [],
			cuts: [], reads: [], committed: [], broken: {}, isRefused: false, isNotable: true,
			text: `${this.size} nodes start as followers, with empty logs.`,
		};
	}

	/**
	 * What happens next if nobody interferes.
	 * @returns {{due: number, command: Command}}
	 */
	upcoming() {
		/** @type {{due: number, command: Command}[]} */
		const events = this.messages.map(m => ({ due: m.due, command: ["deliver", m.id] }));
		for (const n of this.frame.nodes) {
			events.push({ due: this.diskDue[n.id], command: ["sync", n.id] });
			events.push({ due: n.deadline, command: ["tick", n.id] });
			const command = this.dueChange(n);
			if (command) {
				events.push({ due: this.now, command });
			}
		}
		return events.reduce((first, event) => event.due < first.due ? event : first);
	}

	/**
	 * Like the daemon, a leader promotes a learner that has caught up.
	 * @param {RaftNode} n @returns {Command | undefined}
	 */
	dueChange(n) {
		if (n.role !== "leader" || n.commit < Math.max(n.membersIndex, 1) ||
			n.log[n.commit - 1].term !== n.term) {
			return undefined;
		}
		const ready = this.nodes.find(
			l => n.learners >> l.id & 1 && l.role !== "down" && l.commit >= n.commit);
		return n.outgoing ? ["leave", n.id] : ready && ["promote", n.id, ready.id];
	}

	/** @param {Command} command @param {number} now @returns {Frame} */
	run(command, now) {
		const before = this.frame;
		this.now = now;
		this.nodes.forEach(n => this.core.call.set_clock(n.id, now + this.clockOffset[n.id]));
		const refusal = this.refusal(command) || this.perform(command);
		const { role } = this.absorb();
		const frame = {
			...before, command, now, nodes: this.nodes.slice(0, this.size),
			messages: [...this.messages], cuts: [...this.cuts], reads: this.completeReads(),
		};
		this.frame = {
			...frame,
			...refusal ? { text: refusal, isNotable: true } : narrate(before, frame, role),
			broken: this.judge.check(frame),
			committed: this.judge.committed,
			isRefused: refusal !== "",
		};
		return this.frame;
	}

	/**
	 * Why the command makes no sense now, or "". The C code aborts if its caller breaks a
	 * precondition, so each of those must be checked here.
	 * @param {Command} command
	 */
	refusal([name, id]) {
		if (["deliver", "drop", "hold", "release", "duplicate"].includes(name)) {
			return this.messageRefusal(name, id);
		}
		return this.nodeRefusal(name, id);
	}

	/** @param {Command[0]} name @param {number} id */
	messageRefusal(name, id) {
		const m = this.messages.find(other => other.id === id);
		if (!m) {
			return "That message is no longer in flight.";
		} else if (name === "duplicate" && m.kind === "snapshot") {
			return "A snapshot cannot be duplicated.";
		} else if (name === "duplicate" && this.messages.length >= MESSAGES_MAX) {
			return `The network has space for ${MESSAGES_MAX} messages. Let some arrive first.`;
		}
		return "";
	}

	/** @param {Command[0]} name @param {number} id */
	nodeRefusal(name, id) {
		const n = this.nodes[id - 1];
		if (name === "restart") {
			return n.role === "down" ? "" : `n${id} is already running.`;
		} else if (!["write", "read", "add", "compact", "timeout", "crash"].includes(name)) {
			return "";
		} else if (!n) {
			return "There is no leader to take this request. Wait for an election.";
		} else if (n.role === "down") {
			return `n${id} is down.`;
		} else if (name === "write" && n.log.length >= ENTRIES_MAX) {
			return `The playground takes ${ENTRIES_MAX} entries. Start over to write more.`;
		} else if (name === "write" && n.role !== "leader" && leaderOf(this.frame)) {
			return `n${id} is not the leader. The raftfs daemon would forward this write.`;
		} else if (name === "read" && !n.leader) {
			return `n${id} refuses the read, because it knows no leader.`;
		} else if (name === "add" && n.outgoing) {
			return `n${id} refuses, because ${REFUSALS[-6]}.`;
		} else if (name === "add" && !this.newcomer(n)) {
			return `The playground has space for ${NODES_MAX} nodes.`;
		} else if (name === "compact" && n.isLoading) {
			return `n${id} is loading a snapshot, which will replace its whole log.`;
		} else if (name === "compact" && n.applied <= n.base) {
			return `n${id} has no applied entries to compact.`;
		} else if (name === "timeout" && n.deadline === Infinity) {
			return `n${id} has no timer running.`;
		}
		return "";
	}

	/**
	 * The first node that is not a member, or 0.
	 * @param {RaftNode} leader
	 */
	newcomer(leader) {
		return this.nodes.findIndex(n => !((leader.voters | leader.learners) >> n.id & 1)) + 1;
	}

	/**
	 * Returns why the core has refused, or "".
	 * @param {Command} command
	 */
	perform([name, a, b]) {
		const call = this.core.call, n = this.nodes[a - 1];
		let rc = 0;
		switch (name) {
		case "tick": case "crash": case "restart": case "compact":
			call[name](a);
			break;
		case "timeout":
			this.clockOffset[a] += Math.max(n.deadline - this.now, 0);
			call.set_clock(a, this.now + this.clockOffset[a]);
			call.tick(a);
			break;
		case "sync":
			this.diskDue[a] = Infinity;
			call.sync_disk(a);
			break;
		case "write":
			rc = call.propose(a, b || 1);
			break;
		case "read":
			rc = call.read_index(a);
			break;
		case "add":
			rc = call.change(a, n.voters, 0, n.learners | 1 << this.newcomer(n));
			this.size = Math.max(this.size, rc ? 0 : this.newcomer(n));
			break;
		case "promote":
			rc = call.change(a, n.voters | 1 << b, n.voters, n.learners & ~(1 << b));
			break;
		case "leave":
			rc = call.change(a, n.voters, 0, n.learners);
			break;
		case "cut":
			this.cuts.add(linkName(a, b));
			break;
		case "mend":
			this.cuts.delete(linkName(a, b));
			break;
		case "isolate":
			this.frame.nodes.filter(o => o !== n).forEach(o => this.cuts.add(linkName(a, o.id)));
			break;
		case "heal":
			this.cuts.clear();
			break;
		default:
			this.route(name, this.messages.findIndex(m => m.id === a));
		}
		return rc ? `n${a} refuses, because ${REFUSALS[rc]}.` : "";
	}

	/** @param {Command[0]} name @param {number} position in this.messages */
	route(name, position) {
		const m = this.messages[position], call = this.core.call;
		if (name === "duplicate") {
			call.duplicate(m.handle);
		} else if (name === "hold") {
			this.messages[position] = { ...m, due: Infinity };
		} else if (name === "release") {
			const half = NETWORK_MS / 2;
			this.messages[position] = { ...m, sent: this.now - half, due: this.now + half };
		} else {
			const end = m.kind === "snapshot" ? call.end_snapshot : call.end_message;
			this.messages.splice(position, 1);
			end(m.handle, Number(name === "deliver" && !isLost(this.frame, m)));
		}
	}

	/** Takes over the records of the cores, and schedules their messages and saves. */
	absorb() {
		const records = this.core.report();
		for (const n of records.node) {
			this.nodes[n.id - 1] = { ...n, deadline: n.deadline - this.clockOffset[n.id] };
			this.diskDue[n.id] =
				n.diskJobs ? Math.min(this.diskDue[n.id], this.now + DISK_MS) : Infinity;
		}
		for (const m of records.message) {
			// Links differ a little, so that events come one after the other.
			const delay = m.kind === "snapshot" ? SNAPSHOT_MS : NETWORK_MS + m.from + m.to;
			const id = ++this.messageCount;
			this.messages.push({ ...m, id, sent: this.now, due: this.now + delay });
		}
		this.reads.push(...records.read);
		return records;
	}

	completeReads() {
		const alive = this.reads.filter(r => this.nodes[r.node - 1].role !== "down");
		this.reads = alive.filter(r => !r.failed && this.nodes[r.node - 1].applied < r.index);
		return alive.filter(r => !this.reads.includes(r));
	}
}
