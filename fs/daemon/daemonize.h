/* SPDX-License-Identifier: Apache-2.0 */
/* daemonize.h - detaches the daemon from its caller and reports to the
 * terminal.
 *
 * The parent waits for one report from its child: that it serves, perhaps with
 * a remark, or why it does not. If the child exits without a report, the parent
 * says so. In the foreground (a zeroed struct) the same lines go to stderr. */
#ifndef FS_DAEMON_DAEMONIZE_H
#define FS_DAEMON_DAEMONIZE_H

#include <stdatomic.h>

#include "base/check.h"
#include "base/os/progress_bar.h"
#include "fs/daemon/guard/reexec.h"

#define DAEMONIZE_LOG "raftfs.log"

struct daemonize {
	int pipe; /* to the parent; valid while in_background */
	bool in_background;
	atomic_bool has_reported;
	bool has_log;		 /* stderr is that file */
	struct progress_bar bar; /* in the foreground */
};

/* Give up what the process has inherited. Call it before anything is opened.
 *
 * A daemon outlives the program that started it. If it kept a descriptor of
 * that program, then locks would stay held (flock LOCK mount ...), pipes open
 * and disks busy for as long as the mount exists. So only these stay open:
 * - stdin, stdout and stderr; one that was closed becomes /dev/null, so that no
 *   other file gets its number
 * - those that a service manager passes on (sd_listen_fds(3)), and those of r
 * - the one that the path `file` refers to, as for `--restore <(command)`; file
 *   is absolute, or nullptr
 *
 * Signals that the caller has blocked are unblocked. A successor leaves that to
 * shutdown_catch_signals(), because it has a mount to remove. */
void daemonize_drop_inherited(const struct reexec *r, const char *file);

/* Fork; call it before any thread is started. In the parent, return true after
 * the child's report, and set the exit code. In the child, return false: it has
 * a session of its own and its working directory is "/". */
[[nodiscard]] bool daemonize_begin(struct daemonize *d, int *exit_code);
/* Leave the report to a child of this process. */
void daemonize_delegate(struct daemonize *d);
/* Start the threads of the log, after the last fork. In the background it goes
 * to the system log. Until daemonize_open_log() or the report, errors also
 * appear on the terminal. */
void daemonize_start_log(const struct daemonize *d);
/* A successor calls this in place of the three functions above. */
void daemonize_as_successor(struct daemonize *d, bool in_background);
/* Call it when this daemon has locked the data directory. In the background,
 * log to a file in it. If the process aborts, a line says whether the disk was
 * full. directory is a descriptor, lent forever. */
void daemonize_open_log(struct daemonize *d, int directory);
/* Remove the log file if the parent still waits, because the parent will then
 * print why the daemon exits. False: the file may still be needed, or it cannot
 * be removed. */
bool daemonize_remove_log(const struct daemonize *d, int directory);
/* Before the report: show the caller the progress of a long task. In the
 * background the parent draws the bar, and this does not wait for it. */
void daemonize_progress(struct daemonize *d, struct progress p);
/* Report that the daemon serves. remark: a line for the user, or nullptr. Call it
 * once, and not while another thread calls daemonize_failed(). */
void daemonize_ready(struct daemonize *d, const char *remark);
/* The daemon does not serve, or no longer. The line is logged, and reported to
 * the parent if that still waits. */
void daemonize_failed(struct daemonize *d, const char *line);
/* The process is about to exit with this line, which is logged already. Report
 * it to the parent if that still waits. Any thread. */
void daemonize_dying(struct daemonize *d, const char *line);

#endif
