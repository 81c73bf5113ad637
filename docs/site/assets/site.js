// SPDX-License-Identifier: Apache-2.0
// The search, the menus and wide tables. The search of MkDocs needs a web server, and splits words
// such as --keep-mount. This one also works from local files.
/* exported setEntries */
"use strict";

/** @typedef {{url: string, page: string, heading: string, text: string}} Entry */

const RESULTS_MAX = 30;
const part = (/** @type {string} */ id) =>
	/** @type {HTMLElement} */ (document.getElementById(`Site-${id}`));
const home = /** @type {HTMLAnchorElement} */ (part("home")).href;
const query = /** @type {HTMLInputElement} */ (part("query"));
const results = part("results");
const loader = document.createElement("script");
/** @type {Entry[]} */
let entries = [];

/** The index is a script that calls this, because a local page cannot fetch other files.
 * @param {Entry[]} loaded */
function setEntries(loaded) {
	entries = loaded;
	showResults();
}

/** Matches the beginning of a word. "locks" and "locking" also find "lock".
 * @param {string} word */
function patternOf(word) {
	const escaped = word.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
	const stem = escaped.replace(/^([a-z]{4,}?)(ing|ed|e?s)$/, "$1(?:$2)?");
	return /^\w/.test(word) ? `(?:\\b|_)${stem}` : stem;
}

/** Titles count most. Repetitions count ever less, and so do matches in a long text.
 * @param {Entry} entry @param {RegExp} pattern */
function relevance(entry, pattern) {
	const matches = (/** @type {string} */ text) => text.match(pattern) || [];
	const share = (/** @type {string} */ title) =>
		Math.sqrt(matches(title).join("").length / title.length);
	const count = matches(entry.text).length;
	return 2 * share(entry.heading || entry.page) + share(entry.page) +
		count / (count + 1 + entry.text.length / 1500);
}

/** Returns the entries that have all words, best first. The whole phrase counts extra.
 * @param {string[]} words */
function search(words) {
	const patterns = words.map(word => new RegExp(word, "gi"));
	const phrase = new RegExp(words.join("\\W+"), "gi");
	return entries.flatMap(entry => {
		const scores = patterns.map(pattern => relevance(entry, pattern));
		if (scores.includes(0)) {
			return [];
		}
		const weight = entry.url.startsWith("project/") ? 0.5 : 1; // such as the changelog
		return [{entry, score: weight * scores.reduce((a, b) => a + b, relevance(entry, phrase))}];
	}).sort((a, b) => b.score - a.score).map(found => found.entry);
}

/** @param {string} tag @param {(string | Node)[]} children */
function element(tag, ...children) {
	const made = document.createElement(tag);
	made.append(...children);
	return made;
}

/** @param {Entry} entry @param {RegExp} pattern has one group, for the text to mark */
function resultOf(entry, pattern) {
	const marked = (/** @type {string} */ text) =>
		text.split(pattern).map((piece, i) => i % 2 ? element("mark", piece) : piece);
	const start = entry.text.lastIndexOf(" ", entry.text.search(pattern) - 50) + 1;
	const end = entry.text.indexOf(" ", start + 150);
	const excerpt = end < 0 ? entry.text.slice(start) : `${entry.text.slice(start, end)} …`;
	const title = entry.heading ? `${entry.page} › ${entry.heading}` : entry.page;
	const link = element("a", element("b", ...marked(title)), start ? "… " : "", ...marked(excerpt));
	link.setAttribute("href", new URL(entry.url, home).href);
	return link;
}

function showResults() {
	const words = (query.value.match(/[^\s"?,]+/g) || []).map(patternOf);
	results.hidden = words.length === 0 || entries.length === 0;
	if (results.hidden) {
		return;
	}
	const found = search(words);
	const pattern = new RegExp(`(${words.join("|")})`, "i");
	const summary = element("p", found.length > RESULTS_MAX ?
		`The best ${RESULTS_MAX} of ${found.length} results` :
		`${found.length || "No"} result${found.length === 1 ? "" : "s"}`);
	summary.setAttribute("role", "status");
	results.replaceChildren(summary, ...found.slice(0, RESULTS_MAX).map(e => resultOf(e, pattern)));
	results.scrollTop = 0;
}

query.onfocus = query.oninput = () => {
	if (!loader.isConnected) {
		loader.src = new URL("entries.js", home).href;
		document.head.append(loader);
	}
	showResults();
};
part("search").onsubmit = event => {
	event.preventDefault();
	const best = results.querySelector("a");
	if (best && !results.hidden) {
		best.click();
	}
};
document.onclick = event => {
	if (event.target !== query) {
		results.hidden = true;
	}
};
document.onkeydown = event => {
	if (event.key === "/" && event.target !== query) {
		event.preventDefault();
		query.focus();
		query.select();
	} else if (event.key === "Escape") {
		results.hidden = true;
	} else if (!results.hidden && ["ArrowUp", "ArrowDown"].includes(event.key)) {
		event.preventDefault();
		const stops = [query, ...results.querySelectorAll("a")];
		const next = stops.findIndex(e => e === event.target) + (event.key === "ArrowUp" ? -1 : 1);
		(stops[next] || query).focus();
	}
};

/** A table that does not fit shows each row as a block, so that no column is hidden. */
function stackWideTables() {
	for (const frame of document.querySelectorAll(".scrolls")) {
		frame.classList.remove("stacked");
		frame.classList.toggle("stacked", frame.scrollWidth > frame.clientWidth);
	}
}

// A phone changes the height of its window while the reader scrolls. Only the width matters.
let lastWidth = innerWidth;
window.onresize = () => {
	if (innerWidth !== lastWidth) {
		lastWidth = innerWidth;
		stackWideTables();
	}
};
stackWideTables();

part("toggle").onclick = () => part("toggle").setAttribute("aria-expanded",
	String(part("menu").classList.toggle("shown")));
if (part("contents") && matchMedia("(min-width: 1240px)").matches) {
	part("contents").setAttribute("open", "");
}
const current = part("menu").querySelector("[aria-current]");
if (current) {
	part("menu").scrollTop = current.getBoundingClientRect().bottom + 100 - innerHeight;
}
