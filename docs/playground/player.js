/* SPDX-License-Identifier: Apache-2.0 */
/* Moves through a timeline in real time, and keeps the visitor's place in a story. */
/* global Timeline, Director */
/* exported Player */
"use strict";

const PACE = 0.05; // simulated time per real time, at normal speed
const IDLE_FACTOR = 5; // so much faster while only timers run
const CHAPTER_REAL_MS_MAX = 9000;

class Player {
	/**
	 * @param {Story} story
	 * @param {Story | undefined} bug the one that the switch controls
	 * @param {boolean} hasBug
	 */
	constructor(story, bug, hasBug) {
		this.story = story;
		this.bug = bug;
		this.hasBug = hasBug;
		// Some bugs do harm only with the small messages of their own story.
		this.timeline = hasBug && bug && bug.patch ?
			new Timeline({ ...story, messageEntries: bug.messageEntries }, bug.patch) :
			new Timeline(story, "correct");
		const director = new Director(this.timeline);
		story.play(director);
		this.chapters = director.chapters;
		/** The chapter in which the visitor has interfered, or -1. */
		this.leftAt = -1;
		/** Lies between the frame that is shown and the next one. */
		this.now = 0;
		/** The position at which playing stops. */
		this.goal = 0;
		this.pace = PACE;
		this.selected = 1;
		this.showChapter(0);
	}

	get isPlaying() {
		return this.timeline.position < this.goal && !this.timeline.isOver;
	}

	get isGuided() {
		return this.chapters.length > 0 && this.leftAt < 0;
	}

	get chapter() {
		const position = this.timeline.position + Number(this.isPlaying);
		return this.leftAt >= 0 ? this.leftAt :
			this.chapters.slice(0, -1).filter(c => c.end < position).length;
	}

	get isAtEnd() {
		return this.chapters.every(c => c.end <= this.timeline.position);
	}

	/**
	 * Shows a frame and pauses.
	 * @param {number} position
	 */
	seek(position) {
		this.timeline.position = position;
		this.now = this.timeline.frame.now;
		this.goal = 0;
	}

	/** @param {number} chapter */
	showChapter(chapter) {
		this.seek(this.isGuided ? this.chapters[chapter].end : 0);
	}

	/** Plays to the end of a chapter, or skips there if it is playing already. */
	next() {
		const t = this.timeline, chapter = this.chapters.find(c => c.end > t.position);
		if (chapter && this.isPlaying) {
			this.seek(chapter.end);
		} else if (chapter) {
			this.goal = chapter.end;
			this.pace = Math.max(PACE, (t.frames[chapter.end].now - this.now) / CHAPTER_REAL_MS_MAX);
		}
	}

	toggle() {
		this.goal = this.isPlaying ? 0 : Infinity;
		this.pace = PACE;
	}

	step() {
		this.timeline.step();
		this.seek(this.timeline.position);
	}

	/** @param {Command} command */
	act(command) {
		this.leftAt = this.chapter;
		this.goal = this.isPlaying ? Infinity : 0;
		this.timeline.act(command, Math.floor(this.now));
	}

	/** @param {number} realMs */
	advance(realMs) {
		const t = this.timeline;
		const isIdle = t.frame.messages.every(m => m.due === Infinity) &&
			t.frame.nodes.every(n => n.diskJobs === 0);
		this.now += realMs * Math.max(this.pace, isIdle ? PACE * IDLE_FACTOR : 0);
		while (this.isPlaying && t.nextDue <= this.now) {
			t.step();
		}
		if (!this.isPlaying) {
			this.seek(t.position);
		}
	}
}
