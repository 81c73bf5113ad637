/* SPDX-License-Identifier: Apache-2.0 */
/* Part of html_report.html: the pointer, the overview, the event list and the keys. */
/* --- Pointing ------------------------------------------------------------------------------- */

function consider(x, y, w, h, what) {
	if (pointer && pointer.x >= x && pointer.x <= x + w && pointer.y >= y && pointer.y <= y + h &&
	    (!found || what.kind !== "cut"))
		found = what;
}
let nearest = 0;
function considerLine(x0, y0, x1, y1, m) {
	if (!pointer) return;
	const dx = x1 - x0, dy = y1 - y0;
	const at = Math.max(0, Math.min(1,
		((pointer.x - x0) * dx + (pointer.y - y0) * dy) / (dx * dx + dy * dy || 1)));
	const far = Math.hypot(pointer.x - x0 - at * dx, pointer.y - y0 - at * dy);
	if (far > 5 || (found && found.message && far >= nearest)) return;
	nearest = far;
	const how = m.fate === 2 ? `arrived after ${((m.t1 - m.t0) / 1000).toFixed(3)} ms`
		: m.fate === 3 ? "lost" : "never arrived";
	found = { kind: "message", message: m, title: m.text || "message",
		lines: [`${nameOf(m.from)} to ${nameOf(m.to)}, sent ${seconds(m.t0)} s, ${how}` +
			(m.again ? `, and again after ${((m.again - m.t0) / 1000).toFixed(3)} ms` : "")] };
}
function paintPointer() {
	const y = Math.round(pointer.y) + 0.5, t = tOf(pointer.y);
	if (t < 0 || t > END) return;
	g.strokeStyle = css.faint;
	g.lineWidth = 1;
	g.beginPath(); g.moveTo(AXIS - 6, y); g.lineTo(width, y); g.stroke();
	const text = (t / 1e6).toFixed(perUs > 0.002 ? 6 : 3);
	g.textAlign = "right";
	g.textBaseline = "middle";
	const w = g.measureText(text).width;
	g.fillStyle = css.ink;
	g.fillRect(AXIS - 16 - w, y - 9, w + 10, 18);
	g.fillStyle = css.ground;
	g.fillText(text, AXIS - 11, y);
	if (!found) considerLife(t);
}
function considerLife(t) {
	for (let n = 0; n < N; n++) {
		if (Math.abs(pointer.x - xOf(n)) > 11) continue;
		const s = stateAt(n, t);
		found = { kind: "life", title: `${nameOf(n)}: ${atLength(s)}`,
			lines: [`${brief(s.t0)} to ${brief(s.t1)} s` + (s.why ? ` (${s.why})` : "")] };
	}
}
const narrow = () => (width - AXIS) / N < 190;
const describe = s => narrow() ? inShort(s) : atLength(s);
const inShort = s => s.life === "down" ? "down" : s.life !== "up" ? s.life
	: s.role === 0 ? (s.leader >= 0 ? `${s.term}: ${nameOf(s.leader)}` : s.term ? `${s.term}` : "")
	: `${s.term}: ${s.role === 1 ? "pre-cand." : ROLES[s.role]}`;
const atLength = s => s.life === "down" ? "down" : (s.life === "up" ? "" : s.life + ", ") +
	(s.role < 0 ? "" : ROLES[s.role]) + (s.term ? `, term ${s.term}` : "") +
	(s.role === 0 && s.leader >= 0 ? `, leader ${nameOf(s.leader)}` : "");
function tellTip() {
	const tip = $("tip");
	scroll.style.cursor = found ? "default" : "crosshair";
	if (!found || !pointer) { tip.style.display = "none"; return; }
	tip.innerHTML = "";
	const title = document.createElement("b");
	title.textContent = found.title;
	tip.append(title);
	for (const line of found.lines) {
		const span = document.createElement("span");
		span.textContent = line;
		tip.append(span, document.createElement("br"));
	}
	tip.style.display = "block";
	const box = chart.getBoundingClientRect(), own = tip.getBoundingClientRect();
	let x = box.left + pointer.x + 16, y = box.top + pointer.y + 14;
	if (x + own.width > innerWidth - 8) x = box.left + pointer.x - own.width - 12;
	if (y + own.height > innerHeight - 8) y = box.top + pointer.y - own.height - 12;
	tip.style.left = x + "px";
	tip.style.top = y + "px";
}
const heads = run.nodes.map(name => {
	const head = document.createElement("div");
	head.className = "head";
	head.innerHTML = "<b></b><span></span>";
	head.firstChild.textContent = name;
	$("heads").append(head);
	return head;
});
function paintHeads() {
	const t = Math.max(0, Math.min(END, pointer ? tOf(pointer.y) : tOf(TOP)));
	for (let n = 0; n < N; n++) {
		const s = stateAt(n, t);
		heads[n].style.left = xOf(n) + "px";
		heads[n].lastChild.textContent = describe(s);
		heads[n].firstChild.style.color =
			s.life !== "down" && s.role === 3 ? termColour(s.term, 1) : "";
	}
}

/* --- The overview --------------------------------------------------------------------------- */

let picture = null;
const mapContext = overview.getContext("2d", { willReadFrequently: true });
function drawOverview() {
	const o = mapContext, w = 131, mapY = t => 8 + t * (height - 16) / END;
	o.setTransform(ratio, 0, 0, ratio, 0, 0);
	o.clearRect(0, 0, w, height);
	const gap = (w - 20) / N, bar = Math.min(14, gap * 0.6);
	for (const c of cuts) {
		o.fillStyle = css.cut;
		o.fillRect(0, mapY(c.t0), w, mapY(c.t1) - mapY(c.t0));
		o.fillStyle = css["cut-ink"];
		o.fillRect(2, mapY(c.t0), 2, Math.max(1, mapY(c.t1) - mapY(c.t0)));
	}
	for (let n = 0; n < N; n++)
		for (const s of lives[n]) {
			const x = 14 + gap * (n + 0.5), h = Math.max(0.7, mapY(s.t1) - mapY(s.t0));
			if (s.life === "down") continue;
			const role = Math.max(0, s.role), b = role === 3 ? bar : bar * 0.55;
			o.fillStyle = s.term === 0 ? css.line : termColour(s.term, [0.38, 0.55, 0.75, 1][role]);
			o.fillRect(x - b / 2, mapY(s.t0), b, h);
			if (s.life === "paused") {
				o.fillStyle = css.warn;
				o.fillRect(x - 1.5, mapY(s.t0), 3, h);
			}
		}
	for (const f of faults) {
		if (f.colour === "good") continue;
		o.fillStyle = css[f.colour];
		o.fillRect(14 + gap * (f.node + 0.5) - bar / 2 - 2, mapY(f.t) - 1, bar + 4, 2);
	}
	for (const [list, colour] of [[phases, css.soft], [failures, css.bad]])
		for (const p of list) {
			o.fillStyle = colour;
			o.fillRect(0, mapY(p.t), w, list === failures ? 3 : 1);
			o.font = "10px system-ui, sans-serif";
			o.fillText(list === failures ? "failed" : p.text, 6, Math.max(10, mapY(p.t) - 2));
		}
	picture = o.getImageData(0, 0, overview.width, overview.height);
	paintView(tOf(0), tOf(height));
}
function paintView(from, to) {
	if (!picture) return;
	const o = mapContext, mapY = t => 8 + t * (height - 16) / END;
	o.putImageData(picture, 0, 0);
	const a = mapY(Math.max(0, from)), b = mapY(Math.min(END, to));
	o.fillStyle = css.ink;
	o.globalAlpha = 0.07;
	o.fillRect(0, a, 131, Math.max(3, b - a));
	o.globalAlpha = 0.5;
	o.strokeStyle = css.ink;
	o.strokeRect(0.5, a + 0.5, 130, Math.max(3, b - a));
	o.globalAlpha = 1;
}
let isDragging = false;
const drag = e =>
	goTo((e.clientY - overview.getBoundingClientRect().top - 8) * END / (height - 16));
overview.onpointerdown = e => {
	isDragging = true;
	overview.setPointerCapture(e.pointerId);
	drag(e);
};
overview.onpointermove = e => { if (isDragging) drag(e); };
overview.onpointerup = () => { isDragging = false; };

/* --- The list ------------------------------------------------------------------------------- */

const ROW = 20;
let rows = [];
function fillList() {
	const word = $("search").value.toLowerCase();
	rows = story.filter(s => (shown.clients || s.kind !== "client") && (word === "" ||
		(nameOf(s.n) + " " + s.text).toLowerCase().includes(word)));
	$("rows").style.height = rows.length * ROW + "px";
	paintList();
}
const rowColour = s => s.kind === "role" ? (s.role === 3 ? "good" : s.role === 0 ? "soft" : "votes")
	: s.kind === "failed" ? "bad" : s.kind === "cut" ? "cut-ink" : s.kind === "disk" ? "disk"
	: s.kind === "clock" ? "clock" : s.kind === "life" ? faultLook("life", s.text)[0]
	: s.kind === "link" || s.kind === "log" ? "soft" : "ink";
function paintList() {
	const list = $("list"), first = Math.max(0, Math.floor(list.scrollTop / ROW) - 4);
	const last = Math.min(rows.length, first + Math.ceil(list.clientHeight / ROW) + 8);
	const middle = tOf(height / 2), part = document.createDocumentFragment();
	for (let i = first; i < last; i++) {
		const s = rows[i], row = document.createElement("div");
		row.className = "row" + (Math.abs(s.t - middle) * perUs < 12 ? " near" : "");
		row.style.top = i * ROW + "px";
		row.title = `${seconds(s.t)} s ${nameOf(s.n)}: ${s.text}`;
		const time = document.createElement("time"), who = document.createElement("em"),
			what = document.createElement("p");
		time.textContent = brief(s.t);
		who.textContent = s.n < 0 ? "" : nameOf(s.n);
		what.textContent = s.kind === "phase" ? "—— " + s.text + " ——" : s.text;
		what.style.color = `var(--${rowColour(s)})`;
		row.append(time, who, what);
		row.onclick = () => goTo(s.t);
		part.append(row);
	}
	$("rows").replaceChildren(part);
}
function follow() {
	if ($("list").matches(":hover")) { paintList(); return; }
	const t = tOf(height / 2);
	let low = 0, high = rows.length;
	while (low < high) {
		const middle = (low + high) >> 1;
		if (rows[middle].t < t) low = middle + 1; else high = middle;
	}
	$("list").scrollTop = low * ROW - $("list").clientHeight / 2;
	paintList();
}
$("list").onscroll = paintList;
$("search").oninput = fillList;
document.querySelector("aside form").onsubmit = e => e.preventDefault();

/* --- Totals, keys, beginning ----------------------------------------------------------------- */

$("totals").onclick = () => {
	const sheet = $("sheet"), half = Math.ceil(run.counts.length / 2);
	const table = list => "<table>" + list.map(([name, n]) =>
		`<tr><td${n ? "" : ' class="none"'}>${n}</td><td${n ? "" : ' class="none"'}>${name}</td></tr>`)
		.join("") + "</table>";
	sheet.innerHTML = "<h2>What was counted</h2><div class=cols>" + table(run.counts.slice(0, half)) +
		table(run.counts.slice(half)) + "</div><h2>How to read it</h2>" +
		"<p>Time runs down, a column is a node. A wide bar is a leader, a hatched one a candidate; " +
		"each term has its colour. A dotted line: the node is down; orange stripes: it is paused.</p>" +
		"<p>Arrows are messages, dashed with a cross when lost, dotted when they came a second time. " +
		"Thin bars at the left of a node are its clients' calls: green a change, blue a read, " +
		"yellow a read that fell back, grey refused, orange of unknown outcome.</p>" +
		"<p><kbd>+</kbd> <kbd>-</kbd> or ctrl and the wheel zoom, <kbd>0</kbd> fits, <kbd>n</kbd> " +
		"<kbd>p</kbd> next and previous fault or role, <kbd>f</kbd> the failure, " +
		"<kbd>l</kbd> the list, <kbd>t</kbd> light or dark.</p>" +
		"<form method=dialog><button>close</button></form>";
	sheet.showModal();
};
const zoom = (factor, y) => zoomTo(perUs * factor, y === undefined ? height / 2 : y);
const toggleTheme = () => {
	const dark = document.documentElement.dataset.theme
		? document.documentElement.dataset.theme === "dark"
		: matchMedia("(prefers-color-scheme: dark)").matches;
	document.documentElement.dataset.theme = dark ? "light" : "dark";
	readTheme(); drawOverview(); draw();
};
const toggleList = () => { document.body.classList.toggle("plain"); resize(); };
const step = way => {
	const t = tOf(height / 2), list = story.filter(s => s.kind !== "client" && s.kind !== "log" &&
		s.kind !== "link");
	const next = way > 0 ? list.find(s => (s.t - t) * perUs > 1)
		: list.findLast(s => (t - s.t) * perUs > 1);
	if (next) goTo(next.t);
};
const toFailure = () => { if (failures.length) goTo(failures[0].t, Math.max(perUs, 0.002)); };
$("in").onclick = () => zoom(1.6);
$("out").onclick = () => zoom(1 / 1.6);
$("fit").onclick = () => zoomTo(least(), 0);
$("theme").onclick = toggleTheme;
$("story").onclick = toggleList;
$("verdict").onclick = toFailure;
document.onkeydown = e => {
	if (e.target.tagName === "INPUT" && e.target.type === "search" || e.ctrlKey || e.metaKey) return;
	const keys = { "+": () => zoom(1.6), "=": () => zoom(1.6), "-": () => zoom(1 / 1.6),
		"0": () => zoomTo(least(), 0), f: toFailure, l: toggleList, t: toggleTheme,
		n: () => step(1), p: () => step(-1) };
	if (keys[e.key]) { keys[e.key](); e.preventDefault(); }
};
scroll.onscroll = () => { top = scroll.scrollTop; draw(); follow(); };
scroll.onpointermove = e => {
	const box = chart.getBoundingClientRect();
	pointer = { x: e.clientX - box.left, y: e.clientY - box.top };
	draw();
};
scroll.onpointerleave = () => { pointer = null; draw(); };
scroll.addEventListener("wheel", e => {
	if (!e.ctrlKey) return;
	e.preventDefault();
	zoom(Math.exp(-e.deltaY / 300), e.clientY - chart.getBoundingClientRect().top);
}, { passive: false });
matchMedia("(prefers-color-scheme: dark)").onchange = () => {
	readTheme();
	drawOverview();
	draw();
};
addEventListener("resize", resize);

readTheme();
resize();
fillList();
{
	/* s @ px of a ms */
	const wanted = location.hash.match(/^#(\d+(?:\.\d+)?)(?:@(\d+(?:\.\d+)?))?$/);
	if (wanted) goTo(wanted[1] * 1e6, wanted[2] ? wanted[2] / 1000 : 0);
	else if (failures.length) goTo(failures[0].t);
	follow();
}
scroll.focus({ preventScroll: true });
