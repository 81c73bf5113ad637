/* SPDX-License-Identifier: Apache-2.0 */
/* What the client knows about its reads and writes. It learns an outcome only from the node that
 * it has asked, and its connection to that node takes no time and is never cut. */
/* global entryName, valueAt */
/* exported clientAt */
"use strict";

/** @type {WeakMap<Frame, Client>} */
const clients = new WeakMap();

/**
 * The request that the command of the frame has made, if any.
 * @param {Frame} frame @returns {ClientRequest[]}
 */
function newRequests({ command: [kind, node, count], nodes, isRefused }) {
	if (kind !== "read" && kind !== "write") {
		return [];
	}
	const request = { kind, node, name: count > 1 ? `${count} writes` : kind, index: 0, term: 0 };
	if (isRefused) {
		return [{ ...request, state: "failed", text: node ? `refused by n${node}` : "no leader" }];
	}
	const { log, term } = nodes[node - 1];
	const name = request.name === "write" ? `write ${entryName(log[log.length - 1])}` : request.name;
	return [{
		...request, name, index: log.length, term, state: "waiting", text: `waiting for n${node}`,
	}];
}

/** @param {ClientRequest} request @param {RaftNode} n @returns {ClientRequest} */
function followWrite(request, n) {
	const entry = n.log[request.index - 1];
	if (n.applied >= request.index && entry && entry.term === request.term) {
		return { ...request, state: "answered", text: `confirmed by n${n.id}` };
	}
	return n.role === "leader" ? request : { ...request, state: "failed", text: "outcome unknown" };
}

/**
 * @param {ClientRequest} request @param {RaftNode} n
 * @param {Read[]} reads have just completed; the one that answers this request is removed
 * @returns {ClientRequest}
 */
function followRead(request, n, reads) {
	const position = reads.findIndex(r => r.node === n.id);
	const [read] = position < 0 ? [] : reads.splice(position, 1);
	if (read && !read.failed) {
		const text = `n${n.id} answers x=${valueAt(n.log, n.applied)}`;
		return { ...request, state: "answered", text };
	}
	return read || n.role === "down" ? { ...request, state: "failed", text: "failed" } : request;
}

/** @param {Client} client @param {Frame} frame the next one @returns {Client} */
function followRequests(client, frame) {
	const reads = [...frame.reads];
	const requests = [...client.waiting, ...newRequests(frame)].map(r => r.state !== "waiting" ? r :
		(r.kind === "read" ? followRead : followWrite)(r, frame.nodes[r.node - 1], reads));
	return {
		waiting: requests.filter(r => r.state === "waiting"),
		latest: requests.filter((r, i) => r !== client.waiting[i]).pop() || client.latest,
	};
}

/** @param {Timeline} timeline */
function clientAt({ frames, position }) {
	let known = position;
	while (known > 0 && !clients.has(frames[known])) {
		known--;
	}
	let client = clients.get(frames[known]) || { waiting: [] };
	for (const frame of frames.slice(known + 1, position + 1)) {
		client = followRequests(client, frame);
		clients.set(frame, client);
	}
	return client;
}
