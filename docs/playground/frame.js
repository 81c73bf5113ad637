/* SPDX-License-Identifier: Apache-2.0 */
/* Questions about a frame and its parts. */
/* exported linkName, isLost, hasEntries, leaderOf, valueAt, isSameEntry, entryName, roleName */
"use strict";

/** @param {number} a @param {number} b */
const linkName = (a, b) => `${Math.min(a, b)}-${Math.max(a, b)}`;

/** @param {Frame} frame @param {Message} m */
const isLost = (frame, m) =>
	frame.cuts.includes(linkName(m.from, m.to)) || frame.nodes[m.to - 1].role === "down";

/** @param {Message} m */
const hasEntries = m => m.kind === "append" && m.last > m.index;

/**
 * The leader with the highest term.
 * @param {Frame} frame
 */
const leaderOf = frame =>
	frame.nodes.filter(n => n.role === "leader").sort((a, b) => a.term - b.term).pop();

/**
 * The state machine is one number, x.
 * @param {Entry[]} log @param {number} index
 */
const valueAt = (log, index) =>
	log.slice(0, index).reduce((x, entry) => entry.kind === "write" ? entry.value : x, 0);

/** @param {Entry | undefined} a @param {Entry} b */
const isSameEntry = (a, b) => a !== undefined && a.term === b.term && a.value === b.value;

/** @param {Entry} entry */
const entryName = entry => entry.kind === "write" ? `x=${entry.value}` : entry.kind;

/** @param {RaftNode} n */
const roleName = n => n.role === "follower" && !(n.voters >> n.id & 1) ? "learner" : n.role;
