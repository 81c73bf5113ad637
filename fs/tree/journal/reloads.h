/* SPDX-License-Identifier: Apache-2.0 */
/* reloads.h - what named watches report about their commands, from FS_LEVEL_UNDO on.
 *
 * There is one report for each name and node. Reports raise no event, so they trigger no watch.
 *
 * Only a watch knows which changes concern it. So a script that waits for a reload asks a
 * question, which gets a number. Each watch answers with that number once it has handled all
 * changes that came before the question.
 *
 *   RL1  A report stays until it is forgotten. So a watch that is down is missed, and not
 *        taken for one that has reloaded.
 *   RL2  With FS_EXCL, a report of FS_RELOAD_RUNNING fails with EBUSY while it has a blocker. That
 *        is another node's report, with the same name and user, whose command runs or has failed.
 *        A watch that has failed itself waits only for one that runs.
 *   RL3  A command that was running when its watch ended counts as failed.
 *
 * FS_OP_RELOAD has the name in `name`, the node in `new_name`, and its action in `mode`.
 * Functions return 0 or a negative errno (record.h). `r` must be a view or a batch. */
#ifndef FS_TREE_JOURNAL_RELOADS_H
#define FS_TREE_JOURNAL_RELOADS_H

#include "fs/tree/tree.h"

enum fs_reload_action : uint32_t {
	/* Store the report in `data`, except for its `asked`. ENOSPC: there are too many. */
	FS_RELOAD_REPORT,
	FS_RELOAD_ASK, /* all reports of the name get a new `asked`, which is the result's offset */
	FS_RELOAD_FORGET, /* ENOENT */
};

enum fs_reload_phase : uint8_t {
	FS_RELOAD_STARTED, /* this process has not run the command yet */
	FS_RELOAD_RUNNING,
	FS_RELOAD_DONE,
};

/* A status is an exit code, or one of these. */
enum {
	FS_RELOAD_SIGNAL = 256 /* plus its number */,
	FS_RELOAD_INTERRUPTED = 512
};

struct fs_reload {
	char name[LIMIT_RELOAD_NAME_BYTES + 1];
	char node[LIMIT_NODE_NAME_BYTES + 1];
	enum fs_reload_phase phase;
	uint32_t uid;
	uint64_t time_ns; /* at which the phase or the result last changed */
	uint64_t asked;
	/* Only a report of FS_RELOAD_DONE changes these three. */
	uint16_t status;
	uint64_t
		index; /* the last run has covered the changes up to this log index */
	uint64_t answered;
	char path[LIMIT_PATH_BYTES]; /* that is watched */
};

/* Append the `data` of FS_RELOAD_REPORT. */
void fs_reload_encode(const struct fs_reload *report, struct buffer *out);
/* -ENOENT. */
[[nodiscard]] int fs_reload_get(struct kv_reader *r, const char *name,
				const char *node, struct fs_reload *report);
/* Visit the reports with this name, or all for "", in the order of names and nodes. */
[[nodiscard]] int fs_reload_each(struct kv_reader *r, const char *name,
				 void (*visit)(void *context,
					       const struct fs_reload *report),
				 void *context);
/* Find the blocker of RL2. -ENOENT: there is none. */
[[nodiscard]] int fs_reload_blocker(struct kv_reader *r,
				    const struct fs_reload *report,
				    struct fs_reload *blocker);
/* Get the number of the last question for any name, or 0. */
[[nodiscard]] int fs_reload_last_question(struct kv_reader *r,
					  uint64_t *number);

struct change;
[[nodiscard]] int op_reload(struct change *c);
[[nodiscard]] int reloads_check(struct kv_reader *r, struct buffer *problem);

#endif
