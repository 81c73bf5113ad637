/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/status/local/holdings_report.h"

#include <inttypes.h>

#include "base/mem.h"

enum { WARNING_PERCENT = 90 };

static const struct wording {
	const char *label;
	const char *unit;
	const char *consequence; /* of reaching the limit */
	const char *action;
} wordings[HOLDINGS] = {
	[HOLDING_OPEN_FILES] = {"open_files", "open files",
				"opening another fails, or the mount survives "
				"no upgrade or crash",
				"have that user's programs close files"},
	[HOLDING_STATUS_BYTES] = {"status_bytes",
				  "bytes for open files in .raftfs",
				  "opening another fails",
				  "have that user's programs close them"},
	[HOLDING_LOCK_WAITS] = {"lock_waits", "waiting lock requests",
				"further ones fail",
				"see what they wait for: raftfsctl locks"},
	[HOLDING_WATCHES] = {"watches", "watches", "further ones are refused",
			     "end some, or watch directories instead of their "
			     "files"},
	[HOLDING_COMMANDS] = {"commands", "running commands",
			      "further ones are refused",
			      "run fewer raftfsctl commands at a time"},
	[HOLDING_TUNNELS] = {"mount_commands",
			     "commands and watches through the mount",
			     "further ones are refused",
			     "have that user run fewer at a time"},
	[HOLDING_DRAFT_BYTES] = {"draft_bytes", "bytes for drafts of files",
				 "raftfsctl update and register may fail",
				 "have that user's programs close their files"},
	[HOLDING_ENROLLMENTS] = {"enrollments", "enrolled processes of runs",
				 "further runs have no fence",
				 "see which commands run: raftfsctl locks"},
	[HOLDING_FILE_FENCES] =
		{"file_fences", "fences of open files",
		 "the commands of runs cannot open more files for writing",
		 "have that user's programs close files"},
	[HOLDING_TRANSACTIONS] = {"transactions", "open transactions of SQLite",
				  "further ones are slower",
				  "see who has them: raftfsctl locks"},
	[HOLDING_DATABASES] =
		{"databases", "open databases with shared memory",
		 "further ones are slower, and can get SIGBUS in an outage",
		 "see who has them: raftfsctl locks"},
	[HOLDING_WAITING_BYTES] =
		{"waiting_bytes", "bytes of waiting changes",
		 "further ones fail",
		 "restore the quorum, or have that user write less at a time"},
	[HOLDING_WAITING_READS] =
		{"waiting_reads", "waiting reads", "further ones fail",
		 "restore the quorum, or have that user read less at a time"},
	[HOLDING_LISTINGS] = {"listings", "unfinished listings of directories",
			      "a listing is more likely to miss a file that is "
			      "renamed meanwhile",
			      "have that user's programs close directories"},
	[HOLDING_OLD_NAMES] = {"old_names",
			       "names that were looked up in an outage",
			       "files that are opened in an outage cannot be "
			       "written or locked",
			       "restore the quorum, or have that user's "
			       "programs close files"},
};

const char *holdings_report_label(enum holding kind)
{
	return wordings[kind].label;
}

static bool is_near(uint64_t amount, uint64_t max)
{
	return max != 0 && 100 * amount >= WARNING_PERCENT * max;
}

static void check(const struct wording *w, const struct holding_use *use,
		  struct health *h)
{
	char *user = use->top_uid == HOLDING_UID_UNKNOWN
			     ? mem_strdup("whoever used the previous daemon")
			     : mem_printf("uid %" PRIu32, use->top_uid);

	if (is_near(use->total, use->limits.max)) {
		health_add(h, HEALTH_WARNING, "resource", w->action,
			   "this node has %" PRIu64 " of %" PRIu64
			   " %s, and %s holds %" PRIu64
			   " of them; beyond that, %s",
			   use->total, use->limits.max, w->unit, user,
			   use->top_amount, w->consequence);
	} else if (is_near(use->top_amount, use->limits.user_max)) {
		health_add(h, HEALTH_WARNING, "resource", w->action,
			   "%s holds %" PRIu64 " of the %" PRIu64
			   " %s that one user may have on this node; "
			   "beyond that, %s",
			   user, use->top_amount, use->limits.user_max, w->unit,
			   w->consequence);
	}
	mem_free(user);
}

void holdings_report_health(struct health *h)
{
	for (enum holding kind = 0; kind < HOLDINGS; kind++) {
		struct holding_use use = holding_use(kind);

		check(&wordings[kind], &use, h);
	}
}
