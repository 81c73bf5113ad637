/* SPDX-License-Identifier: Apache-2.0 */
/* loss_report.h - tells `health` and the log of changes that the mount has
 * answered before their commit, and that then did not happen.
 *
 * The program is told too, but many never ask: they ignore the result of close(2),
 * or do not call msync(2). A loss is reported until LOSS_REPORT_MS after it was
 * last seen, or until its file is deleted. In that time it is logged once, for up to
 * LOSS_LOG_USER_FILES files of one owner. Beyond LOSS_LOG_FILES in all, only root's are
 * logged. Any thread, without a lock of the mount. */
#ifndef FS_STATUS_HEALTH_LOSS_REPORT_H
#define FS_STATUS_HEALTH_LOSS_REPORT_H

#include "fs/control/health.h"

struct kv_reader;

enum { LOSS_REPORT_MS = 3600 * 1000, LOSS_REPORT_FILES = 16 };
enum { LOSS_LOG_USER_FILES = 1000, LOSS_LOG_FILES = 4000 };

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

/* What is true of a damaged file now. */
struct loss_file {
	bool is_deleted;
	uint32_t owner;
	int32_t keeper; /* a process that keeps its maps unusable, or 0 */
};
typedef struct loss_file (*loss_source)(void *context, uint64_t ino,
					bool wants_keeper);

/* nullptr: there is no mount. The last source is not called after this. */
void loss_report_set_source(loss_source examine, void *context);
/* Use the losses in this place, which outlives the daemon and is lent until the
 * next call. nullptr: use a place of this process. */
void loss_report_keep_in(struct losses *place);
void loss_report_add(enum loss_kind kind, uint64_t ino, int32_t pid);
/* r: the state, to find the paths. nullptr: every user may read the result, so it has
 * only inode numbers. */
void loss_report_health(struct kv_reader *r, struct health *h);

#endif
