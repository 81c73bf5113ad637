/* SPDX-License-Identifier: Apache-2.0 */
/* Visitors who press whatever the page offers, at any moment. This script runs within the page.
 * It bypasses the display, which would take most of the time. */
/* global Timeline, Director, actionsMarkup, messageRowMarkup, networkMarkup, logMarkup, clientAt,
	leaderOf */
/* exported visit, pressAtRareMoments, floodWithDuplicates */
"use strict";

/** The commands of the enabled controls in the markup. */
const offeredBy = markup => [...markup.matchAll(/data-do="(?!select)([^"]*)"(?! disabled)/g)]
	.map(match => match[1].split(" ").map((word, i) => i ? Number(word) : word));

function demand(t, condition, what) {
	if (!condition) {
		const story = t.frames.slice(-15).map(frame => `${frame.command}: ${frame.text}`);
		throw new Error([what, ...story].join("\n"));
	}
}

function demandNoAlarm(t) {
	demand(t, Object.keys(t.frame.broken).length === 0, JSON.stringify(t.frame.broken));
}

/** Once all faults have ended, a write must be confirmed and no request may be left waiting. */
function demandRecovery(t) {
	const until = (what, isReached) => {
		for (let i = 0; !isReached(); i++) {
			demand(t, i < 5000, `never ${what}`);
			t.step();
			demandNoAlarm(t);
		}
	};
	t.act(["heal"]);
	t.frame.nodes.filter(n => n.role === "down").forEach(n => t.act(["restart", n.id]));
	t.frame.messages.filter(m => m.due === Infinity).forEach(m => t.act(["release", m.id]));
	const calm = t.frame.now + 1500;
	until("has a leader", () => t.frame.now > calm && leaderOf(t.frame));
	t.act(["write", leaderOf(t.frame).id]);
	const isFull = t.frame.text.includes("Start over");
	until("answers", () => clientAt(t).waiting.length === 0);
	demand(t, isFull || clientAt(t).latest.state === "answered", "the write is not confirmed");
}

/** With a bug, invariants may break, but the scripts of the page must still work. */
function visit(seed, core) {
	let state = seed * 7919;
	const random = count => (state = state * 48271 % 2147483647) % count;
	const pick = list => list[random(list.length)];
	const t = new Timeline({ size: pick([3, 5]), messageEntries: pick([1, 8, 8]) }, core);
	// Each visitor prefers other buttons. Faults are rarer, or else little would be committed.
	const odds = { heal: 1, restart: 1, compact: 1, write: 1 };
	const press = commands => {
		const command = pick(commands), [name] = command;
		odds[name] = odds[name] || pick([1, 2, 8]);
		if (random(odds[name]) === 0) {
			t.act(command);
		}
	};
	const pause = pick([2, 5, 10]);
	while (t.position < 1200 && !t.isOver) {
		const { frame } = t;
		// A node is in its rarest states while its disk works, above all on a snapshot.
		const isSnapshotNew = t.frames.slice(-4).some(f => /receives \S+ snapshot/.test(f.text));
		const busy = frame.nodes.filter(n => n.diskJobs > 0);
		const n = pick(busy.length > 0 && (isSnapshotNew || random(2)) ? busy : frame.nodes);
		if (!isSnapshotNew && random(pause) > 0) {
			t.step();
		} else if (random(20) === 0) {
			const picture = networkMarkup(frame, clientAt(t), frame.now, 1) + logMarkup(frame, n);
			demand(t, !/undefined|NaN|Infinity/.test(picture), picture);
			press(offeredBy(picture));
		} else if (frame.messages.length > 0 && random(4) === 0) {
			press(offeredBy(messageRowMarkup(pick(frame.messages))));
		} else {
			press(offeredBy(actionsMarkup(frame, n.id)));
		}
		demand(t, !/undefined|NaN|\bn0/.test(t.frame.text), "the narration has a gap");
	}
	if (core === "correct") {
		demandNoAlarm(t);
		demandRecovery(t);
	}
}

function sendSnapshot(s) {
	s.drops = m => m.to === 3;
	s.act("write", 1);
	s.untilApplied(2, 1);
	s.act("compact", 1);
	s.drops = () => false;
	s.untilSent(m => m.kind === "snapshot");
}

/** States that random visitors seldom hit. Each function returns the nodes that are involved. */
const RARE_MOMENTS = {
	snapshotIsInFlight(s) {
		sendSnapshot(s);
		return [1, 3];
	},
	followerLoadsSnapshot(s) {
		sendSnapshot(s);
		s.until(() => s.node(3).isLoading);
		return [1, 3];
	},
	newcomerLoadsSnapshot(s) {
		s.act("compact", 1);
		s.act("add", 1);
		s.until(() => s.node(4).isLoading);
		return [4];
	},
	jointConfigurationIsUnsaved(s) {
		s.act("add", 1);
		s.until(() => s.node(4).outgoing);
		return [1, 4];
	},
	truncationIsUnsaved(s) {
		s.act("isolate", 1);
		s.act("write", 1);
		s.elect(2);
		s.act("heal");
		s.until(() => s.node(1).log[1].term === 2);
		return [1];
	},
};

/** Presses each button twice at each of those moments, then restarts what has crashed. */
function pressAtRareMoments() {
	for (const reach of Object.values(RARE_MOMENTS)) {
		const t = new Timeline({ size: 3 }, "correct"), s = new Director(t);
		s.begin();
		const ids = reach(s), { frame, position } = t;
		const commands = offeredBy(ids.map(id => actionsMarkup(frame, id)).join(""));
		for (const command of new Map(commands.map(c => [String(c), c])).values()) {
			t.position = position;
			t.act(command);
			t.act(command);
			ids.forEach(id => t.act(["restart", id]));
			s.wait(200);
			demandNoAlarm(t);
		}
	}
}

/** The replies to all copies of a vote request have to wait for one save, in a bounded queue. */
function floodWithDuplicates() {
	const t = new Timeline({ size: 3 }, "correct");
	const request = () => t.frame.messages.find(m => m.kind === "vote");
	while (!request()) {
		t.step();
	}
	for (let i = 0; i < 210; i++) {
		t.act(["duplicate", request().id]);
	}
	demand(t, t.frame.messages.length === 200, "the network takes any number of duplicates");
	demandRecovery(t);
}
