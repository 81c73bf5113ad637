/* SPDX-License-Identifier: Apache-2.0 */
/* Plays a story into a timeline. A story can do only what a visitor can do, and it is not told
 * whether its bug is switched on. */
/* exported Director */
"use strict";

const STORY_FRAMES_MAX = 3000;

/** @typedef {(m: Message) => boolean} Filter */

class Director {
	/** @param {Timeline} timeline */
	constructor(timeline) {
		this.timeline = timeline;
		/** @type {Chapter[]} */
		this.chapters = [];
		/**
		 * The messages that the network drops for now.
		 * @type {Filter}
		 */
		this.drops = () => false;
	}

	/**
	 * Ends a chapter.
	 * @param {string} text describes the events since the previous one
	 */
	say(text) {
		this.chapters.push({ text, end: this.timeline.position });
	}

	/** @param {number} id */
	node(id) {
		return this.timeline.frame.nodes[id - 1];
	}

	/** @param {Command} command */
	act(...command) {
		this.timeline.act(command);
	}

	/** @param {"drop" | "hold" | "release" | "duplicate"} name @param {Filter} filter */
	each(name, filter) {
		this.timeline.frame.messages.filter(filter).forEach(m => this.act(name, m.id));
	}

	/** @param {(frame: Frame) => boolean} isReached @param {Filter} alsoDrops */
	until(isReached, alsoDrops = () => false) {
		const t = this.timeline;
		while (!isReached(t.frame)) {
			if (t.position > STORY_FRAMES_MAX || t.nextDue === Infinity) {
				throw new Error(`Chapter ${this.chapters.length + 1} never reaches ${isReached}`);
			}
			const [name, id] = t.cluster.upcoming().command;
			const m = name === "deliver" && t.frame.messages.find(other => other.id === id);
			if (m && (this.drops(m) || alsoDrops(m))) {
				t.act(["drop", id], t.nextDue);
			} else {
				t.step();
			}
		}
	}

	/** @param {number} ms */
	wait(ms) {
		const end = this.timeline.frame.now + ms;
		this.until(() => this.timeline.nextDue > end);
	}

	/** @param {Filter} filter */
	untilSent(filter) {
		this.until(frame => frame.messages.some(filter));
	}

	/** @param {number} index @param {number[]} ids by default, all nodes that are up */
	untilApplied(index, ...ids) {
		this.until(({ nodes }) => nodes.every(n =>
			n.applied >= index || (ids.length ? !ids.includes(n.id) : n.role === "down")));
	}

	/**
	 * Lets a node win, by dropping the pre-vote requests of its rivals.
	 * @param {number} id
	 */
	elect(id) {
		this.until(() => this.node(id).role === "leader", m => m.kind === "pre-vote" && m.from !== id);
	}

	/**
	 * Makes the nodes candidates of term 1, and delays their vote requests.
	 * @param {number[]} ids
	 */
	standTogether(...ids) {
		ids.forEach(id => this.act("timeout", id));
		ids.forEach(id => this.untilSent(m => m.kind === "vote" && m.from === id));
		this.each("hold", m => m.kind === "vote");
	}

	/** The usual beginning: n1 leads, and all nodes have applied its no-op. */
	begin() {
		this.act("timeout", 1);
		this.untilApplied(1);
	}
}
