/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of the page that change from frame to frame. */
/* global BUILT, BUGS, INVARIANTS, byId, show, button, escaped, entryName, roleName, valueAt,
	leaderOf, isSameEntry, messageName, messageStyle */
/* exported showPanels */
"use strict";

const TERM_COLORS = ["accent", "violet", "amber", "good", "pink"];
const HISTORY_LINES = 50;
const ENTRY_STATES = {
	unsaved: "in memory",
	saved: "on disk",
	unaware: "committed, but this node does not know it",
	committed: "committed",
};

/** @param {Player} player @param {Story} bug */
function bugMarkup({ story, hasBug }, bug) {
	const options = BUGS.map(b => `<option value="${b.id}">${b.title}</option>`).join("");
	const lines = atob(BUILT[`${bug.patch}.patch`]).split("\n").map(line => {
		const tag = /^\+(?!\+)/.test(line) ? "ins" : /^-(?!-)/.test(line) ? "del" : "span";
		return `<${tag}>${escaped(line)}</${tag}>`;
	});
	return `<div class="bug">
		<button role="switch" aria-checked="${hasBug}" data-do="bug"><i></i>Put the bug back</button>
		${story === bug ? "" : `<select id="bug-menu" aria-label="Bug">${options}</select>`}
		<details><summary>${bug.about} <u>Show the patch</u></summary><pre>${lines.join("")}</pre>
			This is bug ${Number(bug.patch)} of tests/PITFALLS.md in the sources of raftfs.</details>
	</div>`;
}

/** @param {Player} player */
function storyMarkup(player) {
	const { story, chapters, chapter } = player;
	let text = `Write, crash nodes and cut links as you like. Can you break an invariant? Switching
		a bug on or off starts a new cluster.`;
	let buttons = button("Start over", "reset");
	if (player.isGuided) {
		text = chapters[chapter].text;
		buttons = button("Back", `chapter ${chapter - 1}`, chapter > 0) + (player.isAtEnd ?
			button("Next story", "onward", true, "primary") :
			button(player.isPlaying ? "Skip" : "Next", "next", true, "primary"));
	} else if (chapters.length > 0) {
		text = "You have taken over. Press Play or Step to see what follows.";
		buttons = button("Return to the story", "reset", true, "primary");
	}
	const dots = chapters.map((_, i) => `<i class="${i <= chapter ? "done" : ""}"></i>`);
	return `<div class="head"><h2>${story.title}</h2><span class="dots">${dots.join("")}</span>
			${button(`Guide: ${story.section}`, "guide")}</div>
		${player.bug ? bugMarkup(player, player.bug) : ""}
		<div class="tale"><p aria-live="polite">${text}</p><div class="row">${buttons}</div></div>`;
}

/** @param {Player} player */
function verdictMarkup(player) {
	const [first] = Object.entries(player.timeline.frame.broken);
	if (first) {
		return `<p class="broken"><b>Broken: ${first[0]}.</b> ${escaped(first[1])}</p>`;
	}
	return player.story.patch && player.isGuided && player.isAtEnd ?
		`<p class="holds"><b>All invariants hold.</b> Flip the switch to compare.</p>` : "";
}

/** @param {Frame} frame @param {RaftNode} n @param {number} index */
function entryState(frame, n, index) {
	if (index <= n.commit) {
		return "committed";
	} else if (index > n.saved) {
		return "unsaved";
	}
	return isSameEntry(frame.committed[index - 1], n.log[index - 1]) ? "unaware" : "saved";
}

/** @param {Frame} frame @param {RaftNode} n @param {boolean} isSelected */
function logMarkup(frame, n, isSelected) {
	const cells = n.log.slice(n.base).map((entry, i) => {
		const index = n.base + i + 1, color = TERM_COLORS[(entry.term - 1) % TERM_COLORS.length];
		const state = entryState(frame, n, index);
		return `<span class="entry ${state}" style="--color: var(--${color})"
			title="Entry ${index}: ${ENTRY_STATES[state]}">
			<b>${entryName(entry)}</b><small>term ${entry.term}</small></span>`;
	});
	const snapshot = n.base === 0 ? "" : `<span class="entry snapshot" style="--span: ${n.base}">
		<b>x=${valueAt(n.log, n.base)}</b><small>snapshot</small></span>`;
	return `<div id="log-${n.id}" class="log ${n.role} ${isSelected ? "selected" : ""}">
		<button class="owner" data-do="select ${n.id}"><b>n${n.id}</b> <em>${roleName(n)}</em>
			<small>term ${n.term} · ${n.vote ? `voted n${n.vote}` : "no vote"}
			${n.role === "down" ? "" : `· x=${valueAt(n.log, n.applied)}`}</small>
		</button>${snapshot}${cells.join("")}</div>`;
}

/**
 * Follows the end of the logs, unless the visitor has scrolled away from it.
 * @param {Frame} frame @param {number} selected
 */
function showLogs(frame, selected) {
	const box = byId("logs"), isAtEnd = box.scrollLeft + box.clientWidth >= box.scrollWidth - 4;
	const length = Math.max(1, ...frame.nodes.map(n => n.log.length));
	const indexes = Array.from({ length }, (_, i) => `<span>${i + 1}</span>`).join("");
	show("logs", `<div><div class="log indexes"><span class="owner">index</span>${indexes}</div>
		${frame.nodes.map(n => logMarkup(frame, n, n.id === selected)).join("")}</div>`);
	if (isAtEnd) {
		box.scrollLeft = box.scrollWidth;
	}
}

/** @param {Frame} frame @param {number} id of the selected node */
function actionsMarkup(frame, id) {
	const leader = (leaderOf(frame) || { id: 0 }).id, isUp = frame.nodes[id - 1].role !== "down";
	return `<b>Cluster</b><div class="row">
		${button("Write", `write ${leader}`)}${button("Write 5 at once", `write ${leader} 5`)}
		${button("Add a member", `add ${leader}`)}
		${button("Repair links", "heal", frame.cuts.length > 0)}
	</div><b>Node n${id}</b><div class="row">
		${isUp ? button("Crash", `crash ${id}`) : button("Restart", `restart ${id}`)}
		${button("Cut off", `isolate ${id}`)}${button("Write here", `write ${id}`, isUp)}
		${button("Read", `read ${id}`, isUp)}${button("Time out", `timeout ${id}`, isUp)}
		${button("Compact", `compact ${id}`, isUp)}
	</div>`;
}

/** @param {Message} m */
function messageRowMarkup(m) {
	return `<li><i class="dot ${messageStyle(m)}"></i>
		<span><b>n${m.from} → n${m.to}</b> ${messageName(m)}</span>${button("Drop", `drop ${m.id}`)}
		${m.due < Infinity ? button("Delay", `hold ${m.id}`) : button("Release", `release ${m.id}`)}
		${button("Duplicate", `duplicate ${m.id}`, m.kind !== "snapshot")}</li>`;
}

/** @param {Frame} frame */
const eventMarkup = frame => `<time>${frame.now} ms</time><span>${frame.text}</span>`;

/** @param {Player} player */
function showPanels(player) {
	const { frame, frames, position, isOver } = player.timeline;
	const notable = frames.slice(0, position + 1).filter(f => f.isNotable).slice(-HISTORY_LINES);
	notable.reverse();
	show("story", storyMarkup(player));
	show("verdict", verdictMarkup(player));
	// Routine events pass too quickly to be read while the cluster runs.
	show("narration", isOver ? "This run has ended. Step back, or start over." :
		eventMarkup(player.isPlaying ? notable[0] : frame));
	show("transport", button("Step back", "back", position > 0) +
		button(player.isPlaying ? "Pause" : "Play", "toggle", !isOver, "play") +
		button("Step", "step", !isOver));
	showLogs(frame, player.selected);
	show("actions", actionsMarkup(frame, player.selected));
	show("messages", frame.messages.map(messageRowMarkup).join("") || "<li>None.</li>");
	show("invariants", Object.entries(INVARIANTS).map(([name, rule]) =>
		`<li class="${frame.broken[name] ? "broken" : "holds"}"><b>${name}</b>
			${escaped(frame.broken[name] || rule)}</li>`).join(""));
	show("history", notable.map(f => `<li>${eventMarkup(f)}</li>`).join(""));
}
