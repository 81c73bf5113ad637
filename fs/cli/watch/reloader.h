/* SPDX-License-Identifier: Apache-2.0 */
/* reloader.h - decides when the command of a watch runs, and reports its result to the daemon
 * (fs/control/reload_protocol.h).
 *
 *   RE1  The command runs when the changes have paused, or have gone on for long.
 *   RE2  A command that has failed is repeated with growing pauses, and at once after a question.
 *   RE3  A question is answered only when all changes before it are handled.
 *   RE4  A report that fails is repeated. It holds up the command only if the nodes take turns. */
#ifndef FS_CLI_WATCH_RELOADER_H
#define FS_CLI_WATCH_RELOADER_H

#include "fs/cli/run.h"

/* The caller sets the fields up to `run`, and zeroes the others. */
struct reloader {
	const char *command; /* nullptr: it has none, and does nothing */
	const char *name;    /* "": it has none */
	bool takes_turns;
	const struct run *run; /* of the watch */

	/* The first and the last change since the command ran; 0: none. */
	uint64_t first_change_ms, last_change_ms;
	uint64_t changed_index, handled_index;
	bool has_run;
	unsigned status;
	uint64_t repeat_ms,
		pause_ms; /* when a failed command is repeated (RE2) */
	uint64_t answered;

	struct client *client;
	bool is_reported;
	uint64_t report_ms;  /* the daemon is not asked again before */
	uint64_t refused_ms; /* since when another watch has had the name */
	int logged_error; /* of a report; the same one is not printed again */
};

/* What the daemon has last told the watch. */
struct reloader_news {
	uint64_t
		asked_ms; /* it has covered all that happened until then, unless is_behind */
	bool is_behind;
	uint64_t question;
};

void reloader_note_change(struct reloader *r, uint64_t index);
/* Return when reloader_advance() has something to do even without news, or UINT64_MAX. */
uint64_t reloader_due_ms(const struct reloader *r);
/* Run the command and report, as far as that is due. False: the watch cannot have its name, and
 * the reason has been printed. */
[[nodiscard]] bool reloader_advance(struct reloader *r,
				    struct reloader_news news);
/* The daemon is gone, or the watch ends. */
void reloader_disconnect(struct reloader *r);

#endif
