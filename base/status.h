/* SPDX-License-Identifier: Apache-2.0 */
/* status.h - the reasons why a call was refused or has failed.
 *
 * Functions in the directories below fs/ return 0 or one of these negative
 * values. Functions that wrap system calls translate errno into a status. Only
 * fs/ uses errno itself. The outcome of a replicated operation, such as "the
 * name exists", is not a status but data in its result. */
#ifndef BASE_STATUS_H
#define BASE_STATUS_H

#include "base/check.h"

struct buffer;

enum status {
	STATUS_OK = 0,

	/* Refusals: the caller decides what to do. */
	STATUS_NOT_FOUND = -1,	/* no such key, file or record */
	STATUS_NOT_LEADER = -2, /* ask the leader */
	STATUS_NOT_READY = -3,	/* the leader cannot do this yet */
	STATUS_FULL = -4,	/* a limit is reached; try again later */
	STATUS_TOO_BIG = -5,	/* too large to fit at any time */
	STATUS_PENDING = -6,	/* another change of this kind is in progress */
	STATUS_NO_SPACE = -7,	/* the data disk is full */
	STATUS_TIMED_OUT = -8,	/* not proposed before the deadline */
	STATUS_UNKNOWN = -9,	/* proposed, outcome unknown at the deadline */
	STATUS_INTERRUPTED = -10, /* the caller has cancelled the request */
	STATUS_ENDED = -11, /* the session has ended, or the node is stopping */
	STATUS_NO_QUORUM = -12, /* strict read: no majority answered */
	STATUS_INVALID = -13,	/* an argument or option makes no sense */
	STATUS_EXISTS = -14,	/* there is one already */
	STATUS_BUSY = -15,   /* in use: locked by another process, port taken */
	STATUS_DENIED = -16, /* no permission */
	STATUS_FOREIGN = -17, /* belongs to another cluster or node */

	/* Data from a disk or a peer is not as it should be. */
	STATUS_MALFORMED = -18, /* it does not decode, or exceeds a limit */
	STATUS_CORRUPT = -19,	/* damaged: a checksum or a chain is wrong */
	STATUS_SHORT =
		-20, /* incomplete: a torn write, or only a part of a frame */
	STATUS_VERSION =
		-21, /* this build does not know the protocol or format */

	/* The system has failed. */
	STATUS_IO = -22, /* a system call failed */

	/* This node serves nothing (raft/core/extensions/divergence.c). Never sent to another
	 * node. */
	STATUS_DIVERGED = -23,
	/* A proposal was bound to a session that has ended, and was not applied
	 * (kv/kv.h). Never sent to another node. */
	STATUS_SESSION_ENDED = -24,
};

/* A short phrase for users, in lower case: "not the leader". Never nullptr. */
const char *status_text(int status);
/* The status for an errno. STATUS_IO: it has none of its own. */
int status_of_errno(int error);
/* Return strerror(error), with the hint that sudo may be missing where that applies. */
const char *status_errno_text(int error);
/* Append "cannot WHAT NAME: REASON" to problem and return the status for errno.
 * errno does not change. */
int status_failed(struct buffer *problem, const char *what, const char *name);
/* Append the text to problem and return STATUS_INVALID. */
[[gnu::format(printf, 2, 3)]]
int status_invalid(struct buffer *problem, const char *format, ...);

#endif
