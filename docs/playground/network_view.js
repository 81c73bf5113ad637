/* SPDX-License-Identifier: Apache-2.0 */
/* Draws the nodes, their links, the client and the messages in flight, as SVG. */
/* global hasEntries, linkName, roleName, messageName */
/* exported networkMarkup, messageStyle */
"use strict";

const NODE_RADIUS = 29, TIMEOUT_MS_MAX = 1200;
// A connection of the client bends towards the center, and so passes between the nodes.
const CLIENT_PORT = { x: 139, y: 30 }, CENTER = { x: 190, y: 160 };

/** @param {Frame} frame @param {number} id */
function placeOf(frame, id) {
	const count = frame.nodes.length, angle = 2 * Math.PI * (id - 1) / count;
	const lowest = count % 2 ? Math.cos(Math.PI / count) : 1;
	return { x: 210 + 160 * Math.sin(angle), y: 56 + 208 * (1 - Math.cos(angle)) / (1 + lowest) };
}

/** @param {Message} m */
function messageStyle(m) {
	const kind = m.kind.includes("vote") ? "votes" : m.kind.includes("read") ? "reads" :
		hasEntries(m) || m.kind === "snapshot" ? "entries" : "beats";
	return m.kind.endsWith("reply") ? `${kind} reply` : kind;
}

/** @param {Frame} frame @param {number} a @param {number} b */
function linkMarkup(frame, a, b) {
	const p = placeOf(frame, a), q = placeOf(frame, b), path = `M${p.x} ${p.y}L${q.x} ${q.y}`;
	const isCut = frame.cuts.includes(linkName(a, b));
	return `<g class="link ${isCut ? "cut" : ""}" data-do="${isCut ? "mend" : "cut"} ${a} ${b}"
		role="button" tabindex="0"><title>${isCut ? "Repair" : "Cut"} the link n${a}–n${b}</title>
		<path class="reach" d="${path}"/><path class="wire" d="${path}"/>
		<path class="cross" d="M${(p.x + q.x) / 2 - 6} ${(p.y + q.y) / 2 - 6}l12 12m0 -12l-12 12"/>
	</g>`;
}

/** @param {Frame} frame @param {RaftNode} n @param {number} now @param {boolean} isSelected */
function nodeMarkup(frame, n, now, isSelected) {
	const { x, y } = placeOf(frame, n.id);
	const left = n.role === "leader" || n.deadline === Infinity ? 0 : Math.max(n.deadline - now, 0);
	return `<g class="node ${n.role} ${isSelected ? "selected" : ""}" data-do="select ${n.id}"
		role="button" tabindex="0" transform="translate(${x} ${y})">
		<circle class="halo" r="${NODE_RADIUS + 10}"/><circle class="body" r="${NODE_RADIUS}"/>
		<circle class="timer" r="${NODE_RADIUS + 5}" pathLength="1" transform="rotate(-90)"
			stroke-dasharray="${left / TIMEOUT_MS_MAX} 1"/>
		<text class="name">n${n.id}</text><text class="term" y="14">term ${n.term}</text>
		<text class="role" y="${y < 160 ? -44 : 52}">${roleName(n)}</text>
	</g>`;
}

/** @param {Message} m */
function messageSign(m) {
	if (m.reject) {
		return "×";
	} else if (hasEntries(m)) {
		return String(m.last - m.index);
	} else if (/vote|read/.test(m.kind)) {
		return m.kind.endsWith("reply") ? "✓" : "?";
	}
	return m.kind === "snapshot" ? "S" : "";
}

/** @param {Frame} frame @param {Message} m @param {number} now */
function messageMarkup(frame, m, now) {
	const p = placeOf(frame, m.from), q = placeOf(frame, m.to), sign = messageSign(m);
	const angle = Math.atan2(q.y - p.y, q.x - p.x) * 180 / Math.PI;
	const isHeld = m.due === Infinity, margin = NODE_RADIUS + 16;
	const reach = frame.cuts.includes(linkName(m.from, m.to)) ? 0.5 : 1;
	const part = reach * (isHeld ? 0.5 : (now - m.sent) / (m.due - m.sent));
	const along = margin + part * (Math.hypot(q.x - p.x, q.y - p.y) - 2 * margin);
	// Messages keep to the right of their link, and those that travel together side by side.
	const lane = frame.messages.filter(o => o.from === m.from && o.to === m.to && o.due === m.due);
	const radius = sign ? 9 : 4.5;
	return `<g class="message ${messageStyle(m)} ${isHeld ? "held" : ""}" data-do="drop ${m.id}"
		transform="translate(${p.x} ${p.y}) rotate(${angle})
			translate(${along} ${9 + 16 * lane.indexOf(m)})">
		<title>${messageName(m)}</title><circle class="reach" r="14"/>
		<path d="M${radius} -3.5l5.5 3.5l-5.5 3.5"/><circle class="body" r="${radius}"/>
		<text y="4" transform="rotate(${-angle})">${sign}</text>
	</g>`;
}

/**
 * The arrow points to the node until that has answered.
 * @param {Frame} frame @param {ClientRequest} request
 */
function requestMarkup(frame, { node, state }) {
	const q = placeOf(frame, node), bend = node === 1 ? { x: 155, y: 36 } : CENTER;
	const gap = (NODE_RADIUS + 10) / Math.hypot(bend.x - q.x, bend.y - q.y);
	const end = { x: q.x + gap * (bend.x - q.x), y: q.y + gap * (bend.y - q.y) };
	const tip = state === "answered" ? CLIENT_PORT : end;
	const angle = Math.atan2(tip.y - bend.y, tip.x - bend.x) * 180 / Math.PI;
	return `<g class="request ${state}">
		<path d="M${CLIENT_PORT.x} ${CLIENT_PORT.y}Q${bend.x} ${bend.y} ${end.x} ${end.y}"/>
		<polygon points="2,0 -8,-5 -8,5" transform="translate(${tip.x} ${tip.y}) rotate(${angle})"/>
	</g>`;
}

/** @param {Frame} frame @param {Client} client */
function clientMarkup(frame, { waiting, latest }) {
	const byNode = new Map([...waiting, ...latest && latest.node ? [latest] : []]
		.map(request => [request.node, request]));
	return `<g id="client" class="${latest ? latest.state : "idle"}">
		<rect class="body" x="1" y="1" width="134" height="39" rx="8"/>
		<text x="68" y="17">Client${latest ? `: ${latest.name}` : ""}</text>
		<text x="68" y="33" class="outcome">${latest ? latest.text : "no request yet"}</text>
		${[...byNode.values()].map(request => requestMarkup(frame, request)).join("")}
	</g>`;
}

/** @param {Frame} frame @param {Client} client @param {number} now @param {number} selected */
function networkMarkup(frame, client, now, selected) {
	return [
		...frame.nodes.flatMap(a => frame.nodes.slice(a.id).map(b => linkMarkup(frame, a.id, b.id))),
		...frame.nodes.map(n => nodeMarkup(frame, n, now, n.id === selected)),
		clientMarkup(frame, client),
		...frame.messages.map(m => messageMarkup(frame, m, now)),
	].join("");
}
