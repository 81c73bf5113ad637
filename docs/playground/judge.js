/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the invariants of Raft (Raft paper, figure 3 and section 8) after each event. The judge
 * sees only the state of the nodes. It knows neither the story nor which core is running. */
/* global entryName, isSameEntry, valueAt */
/* exported Judge, INVARIANTS */
"use strict";

const INVARIANTS = {
	"Election safety": "A term has at most one leader.",
	"Log matching": "Logs that share an entry are equal up to it.",
	"Leader completeness": "A new leader has every committed entry.",
	"State machine safety": "All nodes commit the same entry at an index.",
	"Linearizable reads": "A read sees all earlier commits.",
	"Assertions": "No check within the C code fails.",
};

/** @param {Entry} entry */
const entryWithTerm = entry => `${entryName(entry)} of term ${entry.term}`;

class Judge {
	constructor() {
		/**
		 * By term.
		 * @type {Record<number, number>}
		 */
		this.leaders = {};
		/**
		 * Who first committed each entry. Frames share the list, so it is never changed in place.
		 * @type {(Entry & {by: number, inTerm: number})[]}
		 */
		this.committed = [];
		/** @type {Record<string, string>} */
		this.broken = {};
	}

	/**
	 * Returns the first breach of each invariant so far.
	 * @param {Frame} frame
	 */
	check({ nodes, reads }) {
		nodes.forEach(n => this.checkCommits(n));
		nodes.filter(n => n.role === "leader").forEach(n => this.checkLeader(n));
		nodes.forEach(a => nodes.slice(a.id).forEach(b => this.checkLogs(a, b)));
		reads.forEach(read => this.checkRead(read, nodes[read.node - 1]));
		return this.broken;
	}

	/** @param {keyof typeof INVARIANTS} invariant @param {string} why */
	report(invariant, why) {
		if (!this.broken[invariant]) {
			this.broken = { ...this.broken, [invariant]: why };
		}
	}

	/** @param {RaftNode} n */
	checkCommits(n) {
		n.log.slice(0, n.commit).forEach((entry, i) => {
			const first = this.committed[i];
			if (!first) {
				this.committed = [...this.committed, { ...entry, by: n.id, inTerm: n.term }];
			} else if (!isSameEntry(entry, first)) {
				this.report("State machine safety", `At index ${i + 1}, n${first.by} committed ` +
					`${entryWithTerm(first)}, but n${n.id} committed ${entryWithTerm(entry)}.`);
			}
		});
	}

	/** @param {RaftNode} n */
	checkLeader(n) {
		const first = this.leaders[n.term] = this.leaders[n.term] || n.id;
		if (first !== n.id) {
			this.report("Election safety", `Term ${n.term} has two leaders: n${first} and n${n.id}.`);
		}
		this.committed.forEach((entry, i) => {
			if (entry.inTerm < n.term && !isSameEntry(n.log[i], entry)) {
				this.report("Leader completeness", `A commit is lost: n${entry.by} committed ` +
					`entry ${i + 1} (${entryName(entry)}), but n${n.id} leads term ${n.term} ` +
					"without it.");
			}
		});
	}

	/** @param {RaftNode} a @param {RaftNode} b */
	checkLogs(a, b) {
		const common = a.log.slice(0, b.log.length);
		const differs = common.findIndex((entry, i) => !isSameEntry(entry, b.log[i]));
		const shared = common.map((entry, i) => entry.term === b.log[i].term).lastIndexOf(true);
		if (differs >= 0 && differs <= shared) {
			this.report("Log matching", `n${a.id} and n${b.id} have the same term at index ` +
				`${shared + 1}, but different entries at index ${differs + 1}.`);
		}
	}

	/** @param {Read} read @param {RaftNode} n */
	checkRead(read, n) {
		const got = valueAt(n.log, n.applied), least = valueAt(this.committed, read.committed);
		if (!read.failed && n.applied < read.committed && got !== least) {
			this.report("Linearizable reads", `A read on n${n.id} returned x=${got}, although ` +
				`x=${least} was committed before it began.`);
		}
	}
}
