/* SPDX-License-Identifier: Apache-2.0 */
/* loss_report.h - tells `health` and the log of changes that the mount has
 * answered before their commit, and that then did not happen.
 *
 * The program is told too, but many never ask: they ignore the result of close(2),
 * or do not call msync(2). A loss is reported until LOSS_REPORT_MS after it was
 * last seen. Any thread. */
#ifndef FS_STATUS_LOSS_REPORT_H
#define FS_STATUS_LOSS_REPORT_H

#include "fs/control/health.h"

struct kv_reader;

enum { LOSS_REPORT_MS = 3600 * 1000, LOSS_REPORT_FILES = 16 };

/* The takeover state stores these numbers. */
enum loss_kind {
	LOSS_TRUNCATION = 1, /* of an open with O_TRUNC */
	LOSS_STORES,	     /* a write-back has failed */
	LOSS_CONFLICT,	     /* it could have undone a write of another node */
	LOSS_FENCED,   /* a process that has lost a lock may map the file */
	LOSS_BERKELEY, /* LOSS_STORES, in the memory of Berkeley DB */
	LOSS_KINDS,
};

/* The latest losses. It begins as all zeros. */
struct losses {
	struct loss {
		uint64_t ino;
		uint64_t seen_ms;
		uint32_t kind; /* 0: the place is free */
		int32_t pid;   /* LOSS_FENCED: that process */
	} at[LOSS_REPORT_FILES];
	uint64_t evicted_ms; /* seen_ms of the last one that had to make room */
};

/* Use the losses in this place, which outlives the daemon and is lent until the
 * next call. NULL: use a place of this process. */
void loss_report_keep_in(struct losses *place);
void loss_report_add(enum loss_kind kind, uint64_t ino, int32_t pid);
/* r: the state, to find the paths. NULL: every user may read the result, so it has
 * only inode numbers. */
void loss_report_health(struct kv_reader *r, struct health *h);

#endif
