/* SPDX-License-Identifier: Apache-2.0 */
/* Shows docs/learn-raft.md in a dialog. The page carries that text, because it may be the only
 * file that the visitor has. */
/* global builtBytes, byId */
/* exported loadGuide, openGuide */
"use strict";

const guide = /** @type {HTMLDialogElement} */ (byId("guide"));

/** Links to stories stay within the page. Links to other documents become plain text. */
function loadGuide() {
	byId("guide-text").innerHTML = new TextDecoder().decode(builtBytes("guide.html"));
	for (const link of guide.querySelectorAll("a")) {
		if (link.pathname.endsWith("playground/index.html") && link.hash) {
			link.setAttribute("href", link.hash);
		} else {
			link.replaceWith(...link.childNodes);
		}
	}
	guide.addEventListener("click", ({ target }) => {
		const isBackdrop = target === guide;
		if (isBackdrop || target instanceof Element && target.closest("a, button")) {
			guide.close();
		}
	});
}

/** @param {string} section a heading */
function openGuide(section) {
	guide.showModal();
	[...guide.querySelectorAll("h2")].filter(heading => heading.textContent === section)
		.forEach(heading => heading.scrollIntoView());
}
