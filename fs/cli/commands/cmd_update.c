/* SPDX-License-Identifier: Apache-2.0 */
/* The command update: read, filter, and store if the file is still the same.
 *
 * It begins again only after an answer which says that nothing has changed. So a
 * filter's output is stored at most once. */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/os/descriptors.h"
#include "fs/cli/commands/table.h"
#include "fs/cli/error.h"
#include "fs/cli/scripts/exit_codes.h"
#include "fs/cli/scripts/filter.h"
#include "fs/cli/scripts/supervise/program.h"
#include "fs/cli/scripts/turn.h"
#include "fs/cli/scripts/update_file.h"

enum {
	AGAIN = -1, /* in place of an exit code */
	LOSSES_BEFORE_TURN = 2,
	LOSSES_MAX = 500,
	PAUSE_MS_MAX = 100,
	/* For loses_to_itself(). */
	LOSSES_BEFORE_WATCH = 4,
	LOSSES_BETWEEN_WATCHES = 10,
	WATCH_MS_MIN = 1000,
	WATCH_MS_MAX = 60000,
	WATCH_STEP_MS = 20,
};

struct update {
	struct update_file file;
	struct filter filter;
	struct turn turn;
	struct buffer output;
	unsigned losses;
	unsigned run_count;  /* of the filter */
	bool was_quiet;	     /* the file, after the last loss */
	uint64_t attempt_ms; /* of the last one, without its wait for a turn */
};

/* --- Errors --------------------------------------------------------------- */

static const char *explain(int error)
{
	switch (error) {
	case EINVAL:
		return "not a regular file";
	case ENOENT:
		return "its directory does not exist; make it with mkdir -p";
	case ESTALE:
		return "the file was deleted or replaced, but a bind mount or "
		       "the working directory still leads to the old one";
	case ENOBUFS:
		return "the daemon has no room for the content; see "
		       ".raftfs/health in the mount";
	default:
		return nullptr;
	}
}

static int fail(const struct update *u, int error)
{
	const struct mount_path *path = &u->file.path;

	if (u->file.is_in_doubt) {
		error_print("update %s: the outcome is unknown (%s); look at "
			    "the file before you repeat the update",
			    path->typed,
			    error == ETIMEDOUT ? "no quorum" : strerror(error));
		return EXIT_IN_DOUBT;
	}
	if (error == EAGAIN) {
		return AGAIN;
	}
	if (explain(error) != nullptr) {
		error_print("update %s: %s", path->typed, explain(error));
		return EXIT_FAILURE;
	}
	return mount_path_fail(path, "update", error);
}

static int blame_filter(const struct update *u)
{
	error_print("update %s: %s seems to change the file itself, and has "
		    "run %u time%s; its output was not stored; check the file, "
		    "and use a filter that reads stdin and writes stdout",
		    u->filter.path, u->filter.argv[0], u->run_count,
		    u->run_count == 1 ? "" : "s");
	return EXIT_BUSY;
}

/* --- One attempt ---------------------------------------------------------- */

/* A shell ends a loop after Ctrl-C only if the command has died of it. */
static void obey_terminal(const struct update *u)
{
	sigset_t interrupt;
	siginfo_t info;

	sigemptyset(&interrupt);
	sigaddset(&interrupt, SIGINT);
	if (sigtimedwait(&interrupt, &info, &(struct timespec){}) == SIGINT &&
	    info.si_code == SI_KERNEL) {
		error_print("update %s: interrupted, but the new content is "
			    "stored",
			    u->filter.path);
		sigprocmask(SIG_UNBLOCK, &interrupt, nullptr);
		(void)raise(SIGINT);
	}
}

/* Signals wait for the outcome, and are dropped unless nothing has changed. So the
 * exit code tells the truth. */
static int store(struct update *u)
{
	sigset_t signals, mask;
	int error;

	filter_ending_signals(&signals);
	sigprocmask(SIG_BLOCK, &signals, &mask);
	error = update_file_store(&u->file, buffer_bytes(&u->output));
	if (error == 0) {
		obey_terminal(u);
		return EXIT_SUCCESS;
	}
	if (!u->file.is_in_doubt) {
		sigprocmask(SIG_SETMASK, &mask, nullptr);
	}
	return fail(u, error);
}

/* Is the last name of the file a word in an argument of the filter? */
static bool names_file(const struct filter *f)
{
	const char *name = basename(f->path);

	for (size_t i = 1; f->argv[i] != nullptr && name[0] != '\0'; i++) {
		for (const char *at = f->argv[i];
		     (at = strstr(at, name)) != nullptr; at++) {
			if ((at == f->argv[i] ||
			     !isalnum((unsigned char)at[-1])) &&
			    !isalnum((unsigned char)at[strlen(name)])) {
				return true;
			}
		}
	}
	return false;
}

/* The filter has read nothing and printed nothing, as `sed -i` does. If it has edited
 * the file, another run may find nothing to do, and so the file would be emptied.
 * But a filter such as `true` means to empty it. */
static int store_nothing(struct update *u)
{
	bool may_edit = names_file(&u->filter);
	int exit_code = u->run_count == 1 || !may_edit ? store(u) : AGAIN;

	if (exit_code == EXIT_SUCCESS) {
		error_print(
			"update %s: warning: %s seems to have read nothing and "
			"has printed nothing, so the file is empty now",
			u->filter.path, u->filter.argv[0]);
	}
	return exit_code == AGAIN && may_edit ? blame_filter(u) : exit_code;
}

static int change(struct update *u)
{
	struct update_file *f = &u->file;
	int error = update_file_read(f);
	int exit_code;

	if (error == EFBIG) {
		error_print("update %s: the file has more than 1 MiB, which is "
			    "the limit of one write",
			    u->filter.path);
		return EXIT_FAILURE;
	}
	if (error != 0) {
		return fail(u, error);
	}
	u->run_count++;
	exit_code =
		filter_run(&u->filter, buffer_bytes(&f->content), &u->output);
	if (exit_code != EXIT_SUCCESS ||
	    (f->fd >= 0 && bytes_equal(buffer_bytes(&f->content),
				       buffer_bytes(&u->output)))) {
		return exit_code;
	}
	return u->filter.has_ignored_input && u->output.size == 0
		       ? store_nothing(u)
		       : store(u);
}

static int attempt(struct update *u)
{
	struct update_file *f = &u->file;
	int error = update_file_open(f);
	uint64_t began_ms;
	int exit_code;

	if (error != 0) {
		return fail(u, error);
	}
	if (f->fd >= 0) {
		turn_await(&u->turn, &(struct turn_request){
					     .path = f->path.typed,
					     .fd = f->fd,
					     .ino = f->st.st_ino,
					     .attempt_ms = u->attempt_ms,
					     .is_losing = u->losses >=
							  LOSSES_BEFORE_TURN});
	}
	began_ms = clock_ms();
	exit_code = change(u);
	u->attempt_ms = clock_ms() - began_ms;
	return exit_code;
}

/* --- The command ---------------------------------------------------------- */

/* The lowest digits of the clock are random enough. Others wait for an update that
 * has the turn, so that does not pause. */
static void back_off(const struct update *u)
{
	uint64_t range_ms = MIN((u->attempt_ms + 1) * u->losses, PAUSE_MS_MAX);

	if (u->turn.fd < 0) {
		(void)poll(nullptr, 0,
			   (int)(clock_ns() / 1000 % (range_ms + 1)));
	}
}

/* Does the file stay the same for much longer than an attempt takes? */
static bool stays_quiet(struct update *u)
{
	uint64_t end_ms = clock_ms() +
			  MIN(WATCH_MS_MIN + 8 * u->attempt_ms, WATCH_MS_MAX);
	struct update_file *f = &u->file;
	bool is_quiet = update_file_open(f) == 0;
	struct stat before = f->st;

	while (is_quiet && clock_ms() < end_ms) {
		(void)poll(nullptr, 0, WATCH_STEP_MS);
		is_quiet = update_file_open(f) == 0 &&
			   f->st.st_ino == before.st_ino &&
			   f->st.st_ctim.tv_sec == before.st_ctim.tv_sec &&
			   f->st.st_ctim.tv_nsec == before.st_ctim.tv_nsec;
	}
	return is_quiet;
}

/* The tree does not record which process has made a change. But other writers do not
 * rest both before and after an attempt that they defeat. Most losses are not examined,
 * because the turn may run out meanwhile. */
static bool loses_to_itself(struct update *u)
{
	if (u->was_quiet) {
		u->was_quiet = false;
		return stays_quiet(u);
	}
	u->was_quiet =
		u->losses % LOSSES_BETWEEN_WATCHES == LOSSES_BEFORE_WATCH &&
		stays_quiet(u);
	return false;
}

static int repeat(struct update *u)
{
	int exit_code;

	while ((exit_code = attempt(u)) == AGAIN) {
		if (++u->losses == LOSSES_MAX) {
			error_print("update %s: the file was changed during "
				    "each of %d attempts, perhaps by the "
				    "filter itself; its output was not stored",
				    u->filter.path, LOSSES_MAX);
			return EXIT_BUSY;
		}
		if (loses_to_itself(u)) {
			return blame_filter(u);
		}
		back_off(u);
	}
	return exit_code;
}

/* No exit code may say that nothing was stored. */
static int print_output(const struct update *u)
{
	(void)signal(SIGPIPE, SIG_IGN);
	if ((u->output.size > 0 &&
	     fwrite(u->output.data, u->output.size, 1, stdout) != 1) ||
	    fflush(stdout) != 0) {
		error_print("update %s: the new content is stored, but writing "
			    "stdout has failed: %s",
			    u->filter.path, strerror(errno));
		return EXIT_IN_DOUBT;
	}
	return EXIT_SUCCESS;
}

static int update(const struct arguments *a)
{
	struct update u = {.filter = {.path = a->args[0], .argv = a->args + 1},
			   .turn = TURN_NONE};
	int error = update_file_init(&u.file, a->args[0]);
	int exit_code =
		error == 0 ? repeat(&u)
			   : mount_path_fail(&u.file.path, "update", error);

	turn_end(&u.turn);
	update_file_deinit(&u.file);
	if (exit_code == EXIT_SUCCESS &&
	    arguments_option(a, "--print") != nullptr) {
		exit_code = print_output(&u);
	}
	buffer_deinit(&u.output);
	return exit_code;
}

static int run_update(const struct arguments *a)
{
	int exit_code;

	if (a->dashed_count == 0 || a->arg_count != a->dashed_count + 1) {
		return error_usage("update needs FILE -- FILTER...");
	}
	(void)descriptors_occupy_standard(O_RDONLY);
	exit_code = program_check("update", a->args[1]);
	return exit_code == EXIT_SUCCESS ? update(a) : exit_code;
}

const struct cli_command cli_update = {
	.name = "update",
	.group = CLI_FILES,
	.usage = "[--print] FILE -- FILTER...",
	.help = "pass a file through FILTER, and lose no concurrent change",
	.examples = {"update /mnt/raftfs/app.json -- jq '.workers = 8'"},
	.options = {{"--print", no_argument,
		     "also write the new content to stdout"}},
	.args_max = SIZE_MAX,
	.works_through_mount = true,
	.run = run_update,
};
