/* SPDX-License-Identifier: Apache-2.0 */
/* Part of html_report.html: prepares the data of the run for drawing. */
const run = JSON.parse(document.getElementById("run").textContent);
for (const name of ["events", "roles", "messages", "counts"]) run[name].shift();
const $ = id => document.getElementById(id);
const N = run.nodes.length, END = Math.max(run.end, 1);
const ROLES = ["follower", "pre-candidate", "candidate", "leader"];
let css = {};
const readTheme = () => {
	const style = getComputedStyle(document.documentElement);
	css = {};
	for (const name of ["ground", "panel", "line", "ink", "soft", "faint", "grid", "cut", "cut-ink",
		"bad", "good", "warn", "disk", "clock", "votes", "entries", "beats", "replies", "reads",
		"proposals", "other", "done", "look", "refused", "unknown", "fell", "leader-l", "sat"])
		css[name] = style.getPropertyValue("--" + name).trim();
};

/* --- The data, made ready ------------------------------------------------------------------- */

const seconds = us => (us / 1e6).toFixed(us % 1000 ? 6 : 3);
const brief = us => (us / 1e6).toFixed(3);
const nameOf = n => n < 0 ? "world" : run.nodes[n];

/* Messages: sent, arrived (0: not), again, from, to, fate (1 flies, 2 arrived, 3 lost), text. */
const kindOf = text => {
	const append = text.match(/^append .*pos=(\d+)\/.* last=(\d+)/);
	if (append) return append[1] === append[2] ? "beats" : "entries";
	if (/^(pre-)?vote/.test(text)) return "votes";
	if (/^append-reply/.test(text)) return "replies";
	if (/^read/.test(text)) return "reads";
	if (/^(propose|refused)/.test(text)) return "proposals";
	return "other";
};
const messages = run.messages.map(m => ({ t0: m[0], t1: m[5] === 2 ? m[1] : 0, again: m[2],
	from: m[3], to: m[4], fate: m[5], text: m[6], kind: kindOf(m[6]) }));
let longest = 0;
for (const m of messages) longest = Math.max(longest, (m.again || m.t1 || m.t0) - m.t0);

/* The life of each node, as segments: what it is, role and term, from and to. */
const lives = run.nodes.map(() => []);
{
	const state = run.nodes.map(() => ({ life: "down", role: -1, term: 0, leader: -1, why: "" }));
	const open = run.nodes.map(() => 0);
	const cut = (n, t, change) => {
		if (t > open[n]) lives[n].push({ ...state[n], t0: open[n], t1: t });
		Object.assign(state[n], change);
		open[n] = t;
	};
	const changes = [];
	for (const [t, n, role, term, leader, why] of run.roles)
		changes.push([t, n, { role, term, leader, why }]);
	for (const [t, n, , kind, text] of run.events) {
		if (kind !== "life" || n < 0) continue;
		if (/^starts/.test(text))
			changes.push([t, n, { life: "starting", role: 0, leader: -1, why: "" }]);
		else if (/^is up/.test(text)) changes.push([t, n, { life: "up" }]);
		else if (/^is paused/.test(text)) changes.push([t, n, { life: "paused" }]);
		else if (/^goes on/.test(text)) changes.push([t, n, { life: "up" }]);
		else if (/^is told to stop/.test(text)) changes.push([t, n, { life: "stopping" }]);
		else changes.push([t, n, { life: "down", role: -1, leader: -1, why: text }]);
	}
	changes.sort((a, b) => a[0] - b[0]);
	for (const [t, n, change] of changes) cut(n, t, change);
	for (let n = 0; n < N; n++) cut(n, END, {});
}
const stateAt = (n, t) => {
	const all = lives[n];
	let low = 0, high = all.length - 1;
	while (low < high) {
		const middle = (low + high + 1) >> 1;
		if (all[middle].t0 <= t) low = middle; else high = middle - 1;
	}
	return all[low];
};

/* Clients: the end of each call says how long it took. Calls side by side go to lanes. */
const operations = [];
const lanes = run.nodes.map(() => []);
for (const [t, n, , kind, text] of run.events) {
	const m = kind === "client" && n >= 0 && text.match(/^(\d+) (.*): ([^:]*), (\d+\.\d+) ms$/);
	if (!m) continue;
	const isRead = /^(fresh|strict|local) read/.test(m[2]);
	operations.push({ t0: t - m[4] * 1000, t1: t, node: n, number: m[1], what: m[2], how: m[3],
		lane: 0, look: /fell back/.test(m[3]) ? "fell" : /refused/.test(m[3]) ? "refused"
			: /unknown/.test(m[3]) ? "unknown" : isRead ? "look" : "done" });
}
operations.sort((a, b) => a.t0 - b.t0);
for (const d of operations) {
	const taken = lanes[d.node];
	while ((taken[d.lane] || 0) > d.t0) d.lane++;
	taken[d.lane] = d.t1;
}
const byEnd = Math.max(0, ...operations.map(d => d.t1 - d.t0));

/* Faults: marks on a node, and stretches in which the network is cut. */
const faultLook = (kind, text) => {
	if (kind === "disk") return /room/.test(text) ? ["good", "disk"] : ["disk", "disk"];
	if (kind === "clock") return ["clock", "clock"];
	if (/^is up/.test(text)) return ["good", "up"];
	if (/^starts/.test(text)) return ["good", "start"];
	if (/^goes on/.test(text)) return ["good", "on"];
	if (/pause|told to stop|stops|stopped/.test(text)) return ["warn", "pause"];
	return ["bad", /power/.test(text) ? "power" : "end"];
};
const faults = [], cuts = [], phases = [], failures = [];
for (const [t, n, , kind, text] of run.events) {
	if (kind === "disk" || kind === "clock" || kind === "life") {
		const [colour, glyph] = faultLook(kind, text);
		if (n >= 0) faults.push({ t, node: n, text, colour, sign: glyph });
	} else if (kind === "cut") {
		const last = cuts[cuts.length - 1];
		if (last && !last.t1) last.t1 = t;
		if (!/whole/.test(text)) cuts.push({ t0: t, t1: 0, text });
	} else if (kind === "phase") {
		phases.push({ t, text });
		if (text === "recovery" && cuts.length && !cuts[cuts.length - 1].t1)
			cuts[cuts.length - 1].text += " (during recovery: except between healed nodes)";
	} else if (kind === "failed") {
		failures.push({ t, text });
	}
}
for (const c of cuts) c.t1 = c.t1 || END;

/* The list: all but the links' coming and going is shown; roles have their own words. */
const story = [];
for (const [t, n, other, kind, text] of run.events) {
	if (kind === "log" && /^became /.test(text)) continue;
	const to = other >= 0 ? " to " + nameOf(other) : "";
	story.push({ t, n, kind, text: kind === "link" ? "link" + to + ": " + text : text });
}
for (const [t, n, role, term, leader, why] of run.roles)
	story.push({ t, n, kind: "role", role, term, text: ROLES[role] + " in term " + term +
		(leader >= 0 && leader !== n ? ", leader " + nameOf(leader) : "") + " (" + why + ")" });
story.sort((a, b) => a.t - b.t);
