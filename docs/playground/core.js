/* SPDX-License-Identifier: Apache-2.0 */
/* Loads a WebAssembly module and collects its records (page.h). */
/* global BUILT */
/* exported Core, builtBytes */
"use strict";

/** @type {Record<string, WebAssembly.Module>} */
const compiled = {};

/** @param {string} name */
const builtBytes = name => Uint8Array.from(atob(BUILT[name]), c => c.charCodeAt(0));

class Core {
	/** @param {string} name "correct", or the name of a patch */
	constructor(name) {
		compiled[name] = compiled[name] || new WebAssembly.Module(builtBytes(`${name}.wasm`));
		/** @type {Map<number, string>} */
		this.strings = new Map();
		/** @type {Record<string, object[]>} */
		this.records = {};
		const { exports } = new WebAssembly.Instance(compiled[name], { env: this.imports() });
		this.memory = /** @type {WebAssembly.Memory} */ (exports.memory);
		this.call = /** @type {Record<string, (...args: number[]) => number>} */ (exports);
	}

	/** @returns {Record<string, (a: number, b: number, c: number) => void>} */
	imports() {
		/** @type {Record<string, unknown>} */
		let fields = {};
		return {
			page_number: (name, value) => { // UINT64_MAX arrives as -1
				fields[this.string(name)] = value < 0 ? Infinity : Number(value);
			},
			page_text: (name, value) => {
				fields[this.string(name)] = this.string(value);
			},
			page_record: address => {
				const type = this.string(address);
				if (type === "node") {
					fields.log = this.take("entry");
				}
				this.records[type] = this.records[type] || [];
				this.records[type].push(fields);
				fields = {};
			},
			page_abort: (condition, file, line) => {
				throw new WebAssembly.RuntimeError(
					`${this.string(file)}:${line}: ${this.string(condition)}`);
			},
		};
	}

	/** @param {number} address */
	string(address) {
		let text = this.strings.get(address);
		if (text === undefined) {
			const bytes = new Uint8Array(this.memory.buffer, address);
			text = String.fromCharCode(...bytes.subarray(0, bytes.indexOf(0)));
			this.strings.set(address, text);
		}
		return text;
	}

	/** @param {string} type */
	take(type) {
		return (this.records[type] || []).splice(0);
	}

	/** Returns what has happened since the last call. */
	report() {
		this.call.report();
		return /** @type {Records} */ ({
			node: this.take("node"),
			message: this.take("message"),
			role: this.take("role"),
			read: this.take("read"),
		});
	}
}
