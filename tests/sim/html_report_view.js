/* SPDX-License-Identifier: Apache-2.0 */
/* Part of html_report.html: which part of the run is shown, and where. */
/* --- What is shown -------------------------------------------------------------------------- */

const shown = { votes: true, entries: true, beats: false, replies: true, reads: true,
	proposals: true, other: false, faults: true, clients: true, cuts: true };
const kinds = [["votes", "votes", "votes"], ["entries", "entries", "entries"],
	["beats", "heartbeats", "beats"], ["replies", "replies", "replies"], ["reads", "reads", "reads"],
	["proposals", "proposals", "proposals"], ["other", "other", "other"]];
const count = kind => messages.reduce((sum, m) => sum + (m.kind === kind), 0);
const addChip = (key, label, colour, number, box) => {
	const chip = document.createElement("label");
	chip.className = "chip" + (box ? " box" : "") + (shown[key] ? "" : " off");
	chip.style.setProperty("--c", `var(--${colour})`);
	chip.innerHTML = `<input type="checkbox"${shown[key] ? " checked" : ""}><i></i>${label}` +
		(number !== undefined ? ` <b>${number}</b>` : "");
	chip.querySelector("input").onchange = e => {
		shown[key] = e.target.checked;
		chip.classList.toggle("off", !shown[key]);
		draw();
		if (!messageKeys.has(key)) fillList();
	};
	$("chips").append(chip);
};
const messageKeys = new Set(kinds.map(k => k[0]));
const addWord = text => {
	const word = document.createElement("small");
	word.textContent = text;
	$("chips").append(word);
};
addWord("messages");
for (const [key, label, colour] of kinds) addChip(key, label, colour, count(key));
addWord("beside them");
addChip("faults", "faults", "bad", faults.length, true);
addChip("cuts", "cuts", "cut-ink", cuts.length, true);
addChip("clients", "clients", "done", operations.length, true);

$("title").textContent = "Seed " + run.seed;
document.title = "seed " + run.seed + " - raftfs simulator";
$("verdict").textContent = run.failed ? "failed: " + run.failure : "passed";
$("verdict").classList.add(run.failed ? "bad" : "good");
$("verdict").title = run.failed ? run.failure + " (click: go there)" : "";
$("facts").textContent = `${N} node${N > 1 ? "s" : ""}, ${(END / 1e6).toFixed(1)} s, ` +
	`trace ${run.hash}` + (run.dropped ? `, ${run.dropped} early messages left out` : "");

/* --- Geometry ------------------------------------------------------------------------------- */

const chart = $("chart"), overview = $("overview"), scroll = $("scroll"), tall = $("tall");
const TOP = 52, AXIS = 74;
let width = 0, height = 0, ratio = 1, top = 0;
let perUs = 0; /* pixels of a microsecond */
const MOST = 6e6; /* pixels a browser scrolls well */
const least = () => (height - TOP - 24) / END;
const most = () => Math.min(0.05, MOST / END);
const xOf = n => AXIS + (n + 0.5) * (width - AXIS - 12) / N;
const yOf = t => TOP + t * perUs - top;
const tOf = y => (y + top - TOP) / perUs;
const hue = term => (term * 137.508 + 205) % 360;
const termColour = (term, alpha) =>
	`hsl(${hue(term).toFixed(0)} ${css.sat} ${css["leader-l"]} / ${alpha})`;

function resize() {
	const box = scroll.getBoundingClientRect();
	ratio = devicePixelRatio || 1;
	width = scroll.clientWidth;
	height = box.height;
	for (const [canvas, w] of [[chart, width], [overview, 131]]) {
		canvas.width = Math.round(w * ratio);
		canvas.height = Math.round(height * ratio);
		canvas.style.width = w + "px";
		canvas.style.height = height + "px";
	}
	if (!perUs) perUs = Math.max(least(), Math.min(most(), 0.0006));
	zoomTo(perUs, height / 2);
	drawOverview();
}

/* Change the scale, with what is at y staying there. */
function zoomTo(scale, y) {
	const t = perUs ? tOf(y) : 0;
	perUs = Math.max(least(), Math.min(most(), scale));
	tall.style.height = Math.ceil(END * perUs + TOP + 24) + "px";
	top = Math.max(0, TOP + t * perUs - y);
	scroll.scrollTop = top;
	top = scroll.scrollTop;
	const ms = perUs * 1000;
	$("scale").textContent = ms >= 1 ? `1 ms = ${ms.toFixed(ms < 10 ? 1 : 0)} px`
		: `1 s = ${(ms * 1000).toFixed(0)} px`;
	draw();
}
function goTo(t, scale) {
	if (scale) zoomTo(scale, height / 2);
	scroll.scrollTop = TOP + t * perUs - height / 2;
	top = scroll.scrollTop;
	draw();
}
