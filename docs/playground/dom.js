/* SPDX-License-Identifier: Apache-2.0 */
/* Puts markup into the page. Elements are updated in place, so that a button keeps its focus and
 * can be clicked while the cluster runs. */
/* exported byId, show, escaped, button */
"use strict";

/** @param {string} id */
const byId = id => /** @type {HTMLElement} */ (document.getElementById(id));

/** @param {string} text */
const escaped = text => text.replace(/[&<>"]/g, c => `&#${c.charCodeAt(0)};`);

/** @param {string} label @param {string} action for main.js */
const button = (label, action, isEnabled = true, style = "") =>
	`<button class="${style}" data-do="${action}" ${isEnabled ? "" : "disabled"}>${label}</button>`;

/** @param {Element} target @param {Element} model */
function copyChildren(target, model) {
	const children = [...model.childNodes];
	[...target.childNodes].slice(children.length).forEach(child => child.remove());
	children.forEach((child, i) => {
		const old = target.childNodes[i];
		if (!old) {
			target.append(child);
		} else if (old.isEqualNode(child)) {
			return;
		} else if (old instanceof Element && child instanceof Element &&
			old.tagName === child.tagName) {
			old.getAttributeNames().filter(name => !child.hasAttribute(name) && name !== "open")
				.forEach(name => old.removeAttribute(name));
			[...child.attributes].forEach(({ name, value }) => old.setAttribute(name, value));
			copyChildren(old, child);
		} else {
			old.replaceWith(child);
		}
	});
}

/** @type {Record<string, string>} */
const shownMarkup = {};

/** @param {string} id @param {string} markup */
function show(id, markup) {
	if (shownMarkup[id] === markup) {
		return;
	}
	shownMarkup[id] = markup;
	const model = /** @type {Element} */ (byId(id).cloneNode(false));
	model.innerHTML = markup;
	copyChildren(byId(id), model);
}
