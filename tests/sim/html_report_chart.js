/* SPDX-License-Identifier: Apache-2.0 */
/* Part of html_report.html: draws the sequence chart. */
/* --- The chart ------------------------------------------------------------------------------ */

let pointer = null; /* {x, y} within the chart */
let found = null; /* what it points at */
let pending = false;
function draw() {
	if (!pending) {
		pending = true;
		requestAnimationFrame(() => { pending = false; paint(); });
	}
}
const g = chart.getContext("2d");

function paint() {
	const from = tOf(0), to = tOf(height);
	g.setTransform(ratio, 0, 0, ratio, 0, 0);
	g.clearRect(0, 0, width, height);
	g.font = "12px system-ui, 'DejaVu Sans', sans-serif";
	g.lineCap = "round";
	paintAxis(from, to);
	if (shown.cuts) paintCuts(from, to);
	for (let n = 0; n < N; n++) paintLife(n, from, to);
	found = null;
	paintMessages(from, to);
	if (shown.clients) paintOperations(from, to);
	paintRoles(from, to);
	if (shown.faults) paintFaults(from, to);
	paintPhases(from, to);
	if (pointer) paintPointer();
	paintHeads();
	paintView(from, to);
	tellTip();
}

function paintAxis(from, to) {
	const steps = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1e3, 2e3, 5e3, 1e4, 2e4, 5e4, 1e5, 2e5, 5e5,
		1e6, 2e6, 5e6, 1e7];
	const step = steps.find(s => s * perUs >= 42) || 1e7;
	const digits = step >= 1e6 ? 0 : step >= 1e5 ? 1 : step >= 1e4 ? 2 : step >= 1e3 ? 3 : 6;
	g.textAlign = "right";
	g.textBaseline = "middle";
	g.lineWidth = 1;
	for (let t = Math.max(0, Math.ceil(from / step) * step); t <= Math.min(to, END); t += step) {
		const y = Math.round(yOf(t)) + 0.5;
		g.strokeStyle = css.grid;
		g.beginPath(); g.moveTo(AXIS - 6, y); g.lineTo(width, y); g.stroke();
		g.fillStyle = css.soft;
		g.fillText((t / 1e6).toFixed(digits) + (digits < 4 ? " s" : ""), AXIS - 12, y);
	}
}

function paintCuts(from, to) {
	g.textAlign = "left";
	g.textBaseline = "top";
	for (const c of cuts) {
		if (c.t1 < from || c.t0 > to) continue;
		const a = Math.max(yOf(c.t0), -2), b = Math.min(yOf(c.t1), height + 2);
		g.fillStyle = css.cut;
		g.fillRect(AXIS - 6, a, width - AXIS + 6, b - a);
		g.fillStyle = css["cut-ink"];
		g.fillRect(AXIS - 6, a, 3, b - a);
		alongside("cut: " + c.text, AXIS + 6, Math.max(a, TOP), b);
		consider(AXIS - 6, a, 8, b - a, { kind: "cut", title: c.text,
			lines: [`the network, ${brief(c.t0)} to ${brief(c.t1)} s`] });
	}
}

/* Text that runs down, within a and b. */
function alongside(text, x, a, b) {
	if (b - a < 30) return;
	g.save();
	g.translate(x, a + 6);
	g.rotate(Math.PI / 2);
	g.textAlign = "left";
	g.textBaseline = "bottom";
	clipText(text, 0, 0, b - a - 12);
	g.restore();
}

function clipText(text, x, y, room) {
	while (text.length > 4 && g.measureText(text).width > room) text = text.slice(0, -4) + "…";
	g.fillText(text, x, y);
}

const BAR = [7, 11, 13, 18]; /* widths by role */
function paintLife(n, from, to) {
	const x = xOf(n);
	for (const s of lives[n]) {
		if (s.t1 < from || s.t0 > to) continue;
		const a = Math.max(yOf(s.t0), -4), b = Math.min(yOf(s.t1), height + 4);
		if (s.life === "down") {
			g.strokeStyle = css.faint;
			g.lineWidth = 1;
			g.setLineDash([2, 5]);
			g.beginPath(); g.moveTo(x, a); g.lineTo(x, b); g.stroke();
			g.setLineDash([]);
			continue;
		}
		const role = s.role < 0 ? 0 : s.role, w = BAR[role];
		g.fillStyle = s.term === 0 ? css.line : termColour(s.term, [0.38, 0.55, 0.75, 1][role]);
		g.fillRect(x - w / 2, a, w, b - a);
		if (role === 1 || role === 2) hatch(x - w / 2, a, w, b - a, css.ground, 0.55);
		if (s.life === "paused") hatch(x - w / 2 - 3, a, w + 6, b - a, css.warn, 0.9);
		if (s.life === "starting" || s.life === "stopping") {
			g.strokeStyle = css.faint;
			g.lineWidth = 1;
			g.strokeRect(x - w / 2 - 2, a, w + 4, b - a);
		}
	}
}

function hatch(x, y, w, h, colour, alpha) {
	g.save();
	g.beginPath(); g.rect(x, y, w, h); g.clip();
	g.strokeStyle = colour;
	g.globalAlpha = alpha;
	g.lineWidth = 2;
	g.beginPath();
	/* Bound to the page, so that scrolling does not make it crawl. */
	const start = y - ((y + top) % 7) - w;
	for (let at = start; at < y + h + w; at += 7) { g.moveTo(x, at + w); g.lineTo(x + w, at); }
	g.stroke();
	g.restore();
}

/* Where a role began, in words, where there is room. */
function paintRoles(from, to) {
	g.textAlign = "left";
	g.textBaseline = "middle";
	for (let n = 0; n < N; n++) {
		let free = -1e9, said = "";
		for (const s of lives[n]) {
			if (s.t1 < from || s.t0 > to || s.role < 0 || s.life === "down" || s.term === 0) continue;
			const y = Math.max(yOf(s.t0), 58);
			if (y < free || yOf(s.t1) < y + 2) continue;
			const text = narrow() ? inShort({ ...s, life: "up" }) : s.role === 0
				? `${s.term}` + (s.leader >= 0 ? `: follows ${nameOf(s.leader)}` : "")
				: `${s.term}: ${ROLES[s.role]}`;
			if (text === said) continue;
			said = text;
			const w = g.measureText(text).width;
			g.globalAlpha = 0.86;
			g.fillStyle = css.ground;
			g.fillRect(xOf(n) + 13, y - 8, w + 6, 16);
			g.globalAlpha = 1;
			g.fillStyle = s.role === 3 ? css.ink : css.soft;
			if (s.role === 3) g.font = "600 12px system-ui, 'DejaVu Sans', sans-serif";
			g.fillText(text, xOf(n) + 16, y);
			g.font = "12px system-ui, 'DejaVu Sans', sans-serif";
			free = y + 16;
		}
	}
}

function firstFrom(list, t) {
	let low = 0, high = list.length;
	while (low < high) {
		const middle = (low + high) >> 1;
		if (list[middle].t0 < t) low = middle + 1; else high = middle;
	}
	return low;
}

function paintMessages(from, to) {
	const first = firstFrom(messages, from - longest);
	let number = 0;
	for (let i = first; i < messages.length && messages[i].t0 <= to; i++)
		number += shown[messages[i].kind];
	/* Many at once are drawn thin, so that the rest stays visible. */
	const crowd = number / Math.max(1, height / 3);
	const alpha = crowd > 8 ? 0.18 : crowd > 3 ? 0.4 : 0.85;
	const heads = crowd < 4;
	for (let i = first; i < messages.length && messages[i].t0 <= to; i++) {
		const m = messages[i];
		if (shown[m.kind]) paintMessage(m, alpha, heads, 1);
	}
	if (found && found.message) paintMessage(found.message, 1, true, 2.5);
	if (crowd > 0.35) return;
	g.font = "11px system-ui, 'DejaVu Sans', sans-serif";
	const placed = [];
	for (let i = first; i < messages.length && messages[i].t0 <= to; i++)
		if (shown[messages[i].kind]) paintWords(messages[i], placed);
	g.font = "12px system-ui, 'DejaVu Sans', sans-serif";
}

/* The gist of a message, along its arrow, when there is room. */
const gist = m => {
	const part = m.text.match(/term=(\d+) pos=(\d+)\/(\d+) last=(\d+)/);
	if (!part) return m.text;
	const [, term, index, , last] = part.map(Number), isNo = /rejected/.test(m.text);
	if (m.kind === "entries") return last > index + 1 ? `${index + 1}..${last}` : `${last}`;
	if (m.kind === "replies") return isNo ? `not after ${last}` : `has ${index}`;
	if (m.kind === "votes") return m.text.split(" ")[0].replace("-reply", isNo ? ": no" : ": yes") +
		`, term ${term}`;
	return m.kind === "beats" ? "heartbeat" : m.text.split(" ")[0] + (isNo ? ": no" : "");
};
function paintWords(m, placed) {
	const side = m.to > m.from ? 1 : -1, x0 = xOf(m.from) + side * 10, y0 = yOf(m.t0);
	const x1 = xOf(m.to) - side * 10, y1 = m.t1 ? yOf(m.t1) : y0 + 14;
	const text = gist(m), long = Math.hypot(x1 - x0, y1 - y0);
	const w = g.measureText(text).width;
	const x = x0 + (x1 - x0) * 46 / long, y = y0 + (y1 - y0) * 46 / long, left = side < 0 ? x - w : x;
	if (long < w + 70 || placed.some(p => Math.abs(p.y - y) < 11 && p.left < left + w + 4 &&
	    left < p.left + p.w + 4))
		return;
	placed.push({ y, left, w });
	g.save();
	g.translate(x, y);
	g.rotate(Math.atan2(y1 - y0, x1 - x0) + (side < 0 ? Math.PI : 0));
	g.textAlign = side < 0 ? "right" : "left";
	g.textBaseline = "bottom";
	g.fillStyle = css[m.kind];
	g.fillText(text, 0, -1);
	g.restore();
}

function paintMessage(m, alpha, heads, weight) {
	const side = m.to > m.from ? 1 : -1;
	const x0 = xOf(m.from) + side * 10, y0 = yOf(m.t0);
	const y1 = m.t1 ? yOf(m.t1) : y0 + 14;
	let x1 = xOf(m.to) - side * 10;
	const isLost = m.fate !== 2;
	if (isLost) x1 = x0 + (x1 - x0) * 0.55;
	g.globalAlpha = isLost ? Math.max(alpha, 0.5) : alpha;
	g.strokeStyle = g.fillStyle = css[m.kind];
	g.lineWidth = (m.kind === "votes" || m.kind === "entries" ? 1.5 : 1) * weight;
	if (isLost) g.setLineDash([4, 4]);
	g.beginPath(); g.moveTo(x0, y0); g.lineTo(x1, y1); g.stroke();
	g.setLineDash([]);
	if (m.fate === 3) {
		g.strokeStyle = css.bad;
		g.lineWidth = 1.5;
		g.beginPath();
		g.moveTo(x1 - 4, y1 - 4); g.lineTo(x1 + 4, y1 + 4);
		g.moveTo(x1 + 4, y1 - 4); g.lineTo(x1 - 4, y1 + 4);
		g.stroke();
	} else if (heads && !isLost) {
		arrow(x0, y0, x1, y1);
	}
	if (m.again) {
		g.lineWidth = weight;
		g.setLineDash([1, 4]);
		g.beginPath(); g.moveTo(x0, y0); g.lineTo(xOf(m.to) - side * 10, yOf(m.again)); g.stroke();
		g.setLineDash([]);
		if (heads) arrow(x0, y0, xOf(m.to) - side * 10, yOf(m.again));
	}
	g.globalAlpha = 1;
	if (weight === 1) considerLine(x0, y0, x1, y1, m);
}

function arrow(x0, y0, x1, y1) {
	const angle = Math.atan2(y1 - y0, x1 - x0);
	g.beginPath();
	g.moveTo(x1, y1);
	g.lineTo(x1 - 8 * Math.cos(angle - 0.36), y1 - 8 * Math.sin(angle - 0.36));
	g.lineTo(x1 - 8 * Math.cos(angle + 0.36), y1 - 8 * Math.sin(angle + 0.36));
	g.fill();
}

function paintOperations(from, to) {
	for (let i = firstFrom(operations, from - byEnd);
	     i < operations.length && operations[i].t0 <= to; i++) {
		const d = operations[i];
		if (d.t1 < from) continue;
		const x = xOf(d.node) - 19 - 5 * Math.min(d.lane, 5), y = yOf(d.t0);
		const h = Math.max(2, yOf(d.t1) - y);
		g.fillStyle = css[d.look];
		g.globalAlpha = d.look === "look" ? 0.65 : 0.95;
		g.fillRect(x, y, 3, h);
		g.globalAlpha = 1;
		consider(x - 2, y - 2, 7, h + 4, { kind: "operation", title: `${d.what}: ${d.how}`,
			lines: [`client of ${nameOf(d.node)}, operation ${d.number}`,
				`${brief(d.t0)} to ${brief(d.t1)} s, ${((d.t1 - d.t0) / 1000).toFixed(1)} ms`] });
	}
}

function paintFaults(from, to) {
	const free = run.nodes.map(() => -1e9);
	g.textBaseline = "middle";
	g.textAlign = "right";
	for (const f of faults) {
		if (f.t < from - 20 / perUs || f.t > to + 20 / perUs) continue;
		const x = xOf(f.node), y = yOf(f.t);
		g.fillStyle = css[f.colour];
		sign(f.sign, x, y);
		consider(x - 8, y - 8, 16, 16, { kind: "fault", title: `${nameOf(f.node)} ${f.text}`,
			lines: [`at ${seconds(f.t)} s`] });
		if (y < free[f.node]) continue;
		const room = (width - AXIS) / N - 60;
		let text = f.text;
		while (text.length > 4 && g.measureText(text).width > room) text = text.slice(0, -4) + "…";
		const w = g.measureText(text).width;
		const right = x - 24 - (shown.clients ? 20 : 0);
		g.globalAlpha = 0.86;
		g.fillStyle = css.ground;
		g.fillRect(right - w - 3, y - 8, w + 6, 16);
		g.globalAlpha = 1;
		g.fillStyle = css[f.colour];
		g.fillText(text, right, y);
		free[f.node] = y + 15;
	}
}

function sign(kind, x, y) {
	g.beginPath();
	if (kind === "power") { /* a bolt */
		g.moveTo(x + 3, y - 9); g.lineTo(x - 7, y + 2); g.lineTo(x - 1, y + 2);
		g.lineTo(x - 3, y + 9); g.lineTo(x + 7, y - 2); g.lineTo(x + 1, y - 2);
		g.closePath(); g.fill();
	} else if (kind === "end") { /* a cross */
		g.lineWidth = 3.5; g.strokeStyle = g.fillStyle;
		g.moveTo(x - 6, y - 6); g.lineTo(x + 6, y + 6);
		g.moveTo(x + 6, y - 6); g.lineTo(x - 6, y + 6); g.stroke();
	} else if (kind === "pause") { /* two bars */
		g.fillRect(x - 6, y - 6, 4, 12); g.fillRect(x + 2, y - 6, 4, 12);
	} else if (kind === "start" || kind === "on" || kind === "up") { /* a triangle, or its outline */
		g.moveTo(x - 6, y - 5); g.lineTo(x + 6, y - 5); g.lineTo(x, y + 6); g.closePath();
		if (kind === "start") { g.lineWidth = 1.5; g.strokeStyle = g.fillStyle; g.stroke(); }
		else g.fill();
	} else if (kind === "disk") { /* a diamond */
		g.moveTo(x, y - 7); g.lineTo(x + 7, y); g.lineTo(x, y + 7); g.lineTo(x - 7, y);
		g.closePath(); g.fill();
	} else { /* a clock's face */
		g.lineWidth = 2; g.strokeStyle = g.fillStyle;
		g.arc(x, y, 6, 0, 7); g.moveTo(x, y - 4); g.lineTo(x, y); g.lineTo(x + 3, y); g.stroke();
	}
}

function paintPhases(from, to) {
	g.textAlign = "left";
	g.textBaseline = "bottom";
	for (const [list, colour] of [[phases, css.ink], [failures, css.bad]])
		for (const p of list) {
			if (p.t < from || p.t > to) continue;
			const y = Math.round(yOf(p.t)) + 0.5;
			g.strokeStyle = g.fillStyle = colour;
			g.lineWidth = 1.5;
			g.beginPath(); g.moveTo(AXIS - 6, y); g.lineTo(width, y); g.stroke();
			g.font = "600 12px system-ui, 'DejaVu Sans', sans-serif";
			g.textBaseline = list === failures ? "top" : "bottom";
			clipText(list === failures ? "failed: " + p.text : p.text, AXIS + 2,
				list === failures ? y + 3 : y - 2, width - AXIS - 20);
			g.font = "12px system-ui, 'DejaVu Sans', sans-serif";
		}
}
