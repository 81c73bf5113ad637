/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/status/health/tree_report.h"

#include <inttypes.h>

enum {
	WARNING_PERCENT = 90,
	CRITICAL_PERCENT = 95, /* as in packaging/alerts.yml */
};

static bool is_above(uint64_t used, uint64_t max, unsigned percent)
{
	return 100 * used > percent * max;
}

bool tree_report_is_full(uint64_t used, uint64_t max)
{
	return is_above(used, max, WARNING_PERCENT);
}

void tree_report_print_user(uint32_t uid, struct buffer *text)
{
	if (uid == FS_UID_UNKNOWN) {
		buffer_printf(text, "users beyond the first %d",
			      LIMIT_ACCOUNTS);
	} else {
		buffer_printf(text, "uid %" PRIu32, uid);
	}
}

/* Continue a text with the user who has most, if that is known. */
static void print_top(const struct fs_resource *r, const char *what,
		      struct buffer *text)
{
	if (r->top_used == 0) {
		return;
	}
	buffer_printf(text, "; %" PRIu64 " %s ", r->top_used, what);
	tree_report_print_user(r->top_uid, text);
}

static void check_use(const char *unit, uint64_t used,
		      const struct fs_resource *deleted, struct health *h)
{
	const char *action =
		"remove files, or raise the limit: raftfsctl limits";
	CLEANUP(buffer_deinit) struct buffer text = {};
	struct health_problem *problem;

	if (!is_above(used, deleted->max, WARNING_PERCENT)) {
		return;
	}
	buffer_printf(&text,
		      "the tree uses %" PRIu64 " of %" PRIu64
		      " %s, and cannot grow beyond them",
		      used, deleted->max, unit);
	if (deleted->used > 0) {
		buffer_printf(
			&text,
			"; deleted files that are still in use take %" PRIu64,
			deleted->used);
		print_top(deleted, "of these belong to", &text);
		action = "close deleted files (lsof -a +L1 MOUNTPOINT on each "
			 "node), remove "
			 "files, or raise the limit: raftfsctl limits";
	}
	problem = health_add(h,
			     is_above(used, deleted->max, CRITICAL_PERCENT)
				     ? HEALTH_CRITICAL
				     : HEALTH_WARNING,
			     "tree", action, "%s", buffer_text(&text));
	if (problem != nullptr) {
		problem->unit = unit;
	}
}

/* what follows the two numbers, and top the number of the user who has most. */
static void check_shared(const struct fs_resource *r, const char *about,
			 const char *what, const char *top, const char *action,
			 struct health *h)
{
	struct buffer user = {};

	if (is_above(r->used, r->max, WARNING_PERCENT)) {
		print_top(r, top, &user);
		health_add(h, HEALTH_WARNING, about, action,
			   "the tree has %" PRIu64 " of %" PRIu64
			   " %s may fail%s",
			   r->used, r->max, what, buffer_text(&user));
		buffer_deinit(&user);
	}
}

/* A full history is normal for a tree that changes often, and stays full. It is
 * noted only if one ordinary user is the reason, and shares it with others. */
static void note_history(const struct fs_resources *all, struct health *h)
{
	const struct fs_resource *r = &all->history_bytes;
	struct buffer text = {};

	if (r->max > 0 && is_above(r->used, r->max, WARNING_PERCENT) &&
	    is_above(r->top_used, r->used, 50) && r->top_uid != 0 &&
	    r->top_uid != all->tree_uid && all->history_owner_count > 1) {
		tree_report_print_user(r->top_uid, &text);
		health_note(h, "history",
			    "the history uses %" PRIu64 " of %" PRIu64
			    " bytes, most of them for %s, whose "
			    "old versions are dropped first",
			    r->used, r->max, buffer_text(&text));
		buffer_deinit(&text);
	}
}

void tree_report_health(const struct fs_resources *all, struct health *h)
{
	const char *unlock = "end the programs that have them: raftfsctl locks";

	check_use("bytes", all->usage.bytes_used, &all->deleted_bytes, h);
	check_use("inodes", all->usage.inodes_used, &all->deleted_inodes, h);
	check_shared(&all->locks, "locks", "locks, and further requests",
		     "of them belong to", unlock, h);
	check_shared(&all->contended_files, "locks",
		     "files with waiting lock requests, and further requests",
		     "such requests belong to", unlock, h);
	check_shared(&all->registrations, "tree",
		     "registered files, and further ones", "of them belong to",
		     "end the programs that have registered them", h);
	note_history(all, h);
}

void tree_report_rows(const struct fs_resources *all,
		      struct tree_report_row rows[TREE_REPORT_ROWS])
{
	rows[0] = (struct tree_report_row){"deleted_bytes", all->deleted_bytes};
	rows[1] =
		(struct tree_report_row){"deleted_inodes", all->deleted_inodes};
	rows[2] = (struct tree_report_row){"locks", all->locks};
	rows[3] = (struct tree_report_row){"contended_files",
					   all->contended_files};
	rows[4] = (struct tree_report_row){"history_bytes", all->history_bytes};
	rows[5] = (struct tree_report_row){"registered_files",
					   all->registrations};
}
