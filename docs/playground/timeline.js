/* SPDX-License-Identifier: Apache-2.0 */
/* The history of a cluster, and the place in it that is shown. Going back only shows an earlier
 * frame. To act there, a new cluster repeats the commands up to that frame. */
/* global Cluster */
/* exported Timeline */
"use strict";

const FRAMES_MAX = 30000;

class Timeline {
	/** @param {Setup} setup @param {string} coreName */
	constructor(setup, coreName) {
		this.newCluster = () => new Cluster(setup, coreName);
		this.cluster = this.newCluster();
		this.frames = [this.cluster.frame];
		this.position = 0;
	}

	get frame() {
		return this.frames[this.position];
	}

	get isOver() {
		return this.position >= FRAMES_MAX || "Assertions" in this.frame.broken;
	}

	/** The time of the next frame, or Infinity. */
	get nextDue() {
		const next = this.frames[this.position + 1];
		if (next) {
			return next.now;
		}
		return this.isOver ? Infinity : Math.max(this.cluster.upcoming().due, this.frame.now);
	}

	step() {
		if (this.position + 1 < this.frames.length) {
			this.position++;
		} else if (this.nextDue < Infinity) {
			this.act(this.cluster.upcoming().command, this.nextDue);
		}
	}

	/**
	 * Replaces all later frames with the result of the command.
	 * @param {Command} command
	 */
	act(command, now = this.frame.now) {
		if (this.isOver) {
			return;
		}
		if (this.frames.splice(this.position + 1).length > 0) {
			this.cluster = this.newCluster();
			this.frames.slice(1).forEach(frame => this.cluster.run(frame.command, frame.now));
		}
		try {
			this.frames.push(this.cluster.run(command, now));
		} catch (error) {
			if (!(error instanceof WebAssembly.RuntimeError)) {
				throw error;
			}
			this.frames.push({
				...this.frame, command, now, reads: [], isRefused: true, isNotable: true,
				text: "An assertion fails, so the program aborts.",
				broken: { ...this.frame.broken, Assertions: error.message },
			});
		}
		this.position++;
	}
}
