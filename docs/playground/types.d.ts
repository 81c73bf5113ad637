/* SPDX-License-Identifier: Apache-2.0 */
/* The data that the scripts share. Times are simulated milliseconds. Nodes count from 1. */

/** The modules, the patches and the guide in base64, by file name. They are in cores.js. */
declare const BUILT: Record<string, string>;

interface Entry { kind: "write" | "no-op" | "config" | "joint"; term: number; value: number }

interface RaftNode {
	id: number;
	role: "follower" | "pre-candidate" | "candidate" | "leader" | "down";
	term: number; vote: number; leader: number;
	/** log[0] is entry 1. The entries up to `base` stand for the snapshot. */
	log: Entry[];
	base: number; saved: number; commit: number; applied: number;
	diskJobs: number;
	/** The node has accepted a snapshot, and has not installed it yet. */
	isLoading: number;
	/** When the next timer expires. */
	deadline: number;
	/** The configuration in force. Each set has bit i for node i. */
	membersIndex: number; voters: number; outgoing: number; learners: number;
}

/** See raft/core/message.h. `index` and `logTerm` are its `pos`. */
interface Message {
	handle: number; kind: string; from: number; to: number;
	term: number; index: number; logTerm: number; last: number; reject: number;
	/** The network adds these. A message that is held back is due at Infinity. */
	id: number; sent: number; due: number;
}

interface RoleChange { node: number; reason: string }
/** `committed` is the highest index that was committed when the read began. */
interface Read { node: number; failed: number; index: number; committed: number }
interface Records { node: RaftNode[]; message: Message[]; role: RoleChange[]; read: Read[] }

/** A name and its arguments, which are nodes or the id of a message. */
type Command = [
	"deliver" | "drop" | "hold" | "release" | "duplicate" | "tick" | "timeout" | "sync" |
	"crash" | "restart" | "compact" | "write" | "read" | "cut" | "mend" | "isolate" | "heal" |
	"add" | "promote" | "leave" | "begin",
	...number[]
];

/** The whole cluster after one command. Frames never change, and share their parts. */
interface Frame {
	command: Command;
	now: number;
	nodes: RaftNode[];
	messages: Message[];
	cuts: string[];
	/** The reads that this command has completed. */
	reads: Read[];
	/** The entries that any node has committed so far. */
	committed: Entry[];
	/** The command had no effect, and `text` says why. */
	isRefused: boolean;
	text: string;
	isNotable: boolean;
	/** Why each broken invariant is broken, by its name. */
	broken: Record<string, string>;
}

interface ClientRequest {
	kind: "read" | "write";
	/** The node that was asked, or 0 if there was no leader. */
	node: number;
	/** Of the last entry of a write. */
	index: number; term: number;
	state: "waiting" | "answered" | "failed";
	/** The request and its state, in words. */
	name: string; text: string;
}
/** `latest` is the request that has begun or ended last. */
interface Client { waiting: ClientRequest[]; latest?: ClientRequest }

/** The seed decides the election timeouts. */
interface Setup { size: number; seed?: number; messageEntries?: number }
interface Chapter { text: string; end: number }
interface Story extends Setup {
	id: string;
	title: string;
	/** The heading in docs/learn-raft.md. */
	section: string;
	/** Of a bug: its name in tests/sim/mutants, and what it does. */
	patch?: string;
	about?: string;
	play(s: Director): void;
}
