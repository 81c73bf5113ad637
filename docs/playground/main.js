/* SPDX-License-Identifier: Apache-2.0 */
/* Connects the address, the controls and the display to a player. */
/* global BUILT, STORIES, BUGS, Player, byId, show, showPanels, networkMarkup, clientAt,
	loadGuide, openGuide */
"use strict";

/** @type {Story[]} */
const FREE_PLAY = [3, 5].map(size => ({
	id: `free-${size}`, title: `${size} nodes`, section: "1. States and logging", size, play() {},
}));
const MENU = { "Learn Raft": STORIES, "Famous bugs": BUGS, "Free play": FREE_PLAY };
const ALL_STORIES = Object.values(MENU).flat();
const REAL_MS_MAX = 100; // of one animation step: a tab that was hidden does not catch up

const scrubber = /** @type {HTMLInputElement} */ (byId("scrubber"));
const speed = /** @type {HTMLSelectElement} */ (byId("speed"));
const shortMenu = /** @type {HTMLSelectElement} */ (byId("short-menu"));

/** @type {Player} */
let player;
let animation = 0;

/** Draws the page, and goes on doing so while the player plays. */
function draw(withPanels = true) {
	const { frame, frames, position } = player.timeline, drawn = performance.now();
	player.selected = Math.min(player.selected, frame.nodes.length);
	show("network", networkMarkup(frame, clientAt(player.timeline), player.now, player.selected));
	if (withPanels) {
		showPanels(player);
		scrubber.max = String(frames.length - 1);
		scrubber.value = String(position);
	}
	cancelAnimationFrame(animation);
	if (player.isPlaying) {
		animation = requestAnimationFrame(() => {
			player.advance(Math.min(performance.now() - drawn, REAL_MS_MAX) * Number(speed.value));
			draw(player.timeline.frame !== frame);
		});
	}
}

/** Opens the story that the address names. */
function openStory() {
	const story = ALL_STORIES.find(s => `#${s.id}` === location.hash) || ALL_STORIES[0];
	const groups = Object.entries(MENU);
	show("menu", groups.map(([name, stories]) => `<h2>${name}</h2>` + stories.map(s =>
		`<a href="#${s.id}" aria-current="${s === story}">${s.title}</a>`).join("")).join(""));
	show("short-menu", groups.flatMap(([name, stories]) => stories.map(s =>
		`<option value="${s.id}">${name}: ${s.title}</option>`)).join(""));
	shortMenu.value = story.id;
	show("story", ""); // or else the menu of bugs would keep its choice
	const bug = FREE_PLAY.includes(story) ? BUGS[0] : BUGS.find(b => b === story);
	player = new Player(story, bug, false);
	if (!player.isGuided) {
		player.toggle();
	}
	draw();
}

/**
 * Plays the story again, up to the same chapter.
 * @param {boolean} hasBug
 */
function replay(hasBug, bug = player.bug) {
	const { story, chapter } = player;
	player = new Player(story, bug, hasBug);
	player.showChapter(chapter);
}

/**
 * In free play, the new cluster runs if the old one did.
 * @param {boolean} hasBug
 */
function switchBug(hasBug, bug = player.bug) {
	const { isPlaying } = player;
	replay(hasBug, bug);
	if (isPlaying && !player.isGuided) {
		player.toggle();
	}
}

/**
 * Any other action is a command for the cluster.
 * @type {Record<string, (n: number) => void>}
 */
const CONTROLS = {
	toggle: () => player.toggle(),
	step: () => player.step(),
	back: () => player.seek(player.timeline.position - 1),
	chapter: chapter => player.showChapter(chapter),
	reset: () => replay(player.hasBug),
	bug: () => switchBug(!player.hasBug),
	guide: () => openGuide(player.story.section),
	next() {
		player.next();
		if (player.isPlaying && matchMedia("(prefers-reduced-motion)").matches) {
			player.next();
		}
	},
	onward() {
		location.hash = ALL_STORIES[ALL_STORIES.indexOf(player.story) + 1].id;
	},
	select(id) {
		player.selected = id;
	},
};

/** @param {Event} event */
function activate(event) {
	const control = event.target instanceof Element && event.target.closest("[data-do]");
	if (!control) {
		return;
	}
	const [name, ...words] = String(control.getAttribute("data-do")).split(" ");
	if (name in CONTROLS) {
		CONTROLS[name](Number(words[0]));
	} else {
		player.act(/** @type {Command} */ ([name, ...words.map(Number)]));
	}
	event.preventDefault();
	draw();
}

if (typeof BUILT !== "undefined") {
	byId("unbuilt").hidden = true;
	byId("app").hidden = false;
	addEventListener("hashchange", openStory);
	byId("app").addEventListener("click", activate);
	byId("network").addEventListener("keydown", event => {
		if (event.key === "Enter" || event.key === " ") {
			activate(event);
		}
	});
	shortMenu.addEventListener("change", () => {
		location.hash = shortMenu.value;
	});
	byId("story").addEventListener("change", ({ target }) => {
		switchBug(true, BUGS[/** @type {HTMLSelectElement} */ (target).selectedIndex]);
		draw();
	});
	scrubber.addEventListener("input", () => {
		player.seek(Number(scrubber.value));
		draw();
	});
	loadGuide();
	openStory();
}
