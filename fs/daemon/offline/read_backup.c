/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/offline/read_backup.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/os/proc.h"
#include "base/text/format.h"
#include "fs/control/backup_args.h"
#include "fs/control/names.h"
#include "fs/daemon/offline/extract.h"
#include "fs/daemon/offline/tree_walk.h"
#include "fs/daemon/offline/verify_backup.h"
#include "fs/tree/tags/tag.h"

#define TMPDIR_ADVICE                                                          \
	"set TMPDIR to a directory with space for the whole backup"

struct reading {
	const char *command;
	bool has_option;
	const char *path;
	struct archive_source source;
	struct backup_contents contents;
	struct extract extract;
	uint64_t extract_bytes; /* in all; 0: not counted */
	struct progress_bar bar;
	struct buffer out;
	struct buffer problem;
};

typedef int (*reading_work)(struct reading *r);

static void print_line(void *context, const char *text)
{
	struct reading *r = context;
	CLEANUP(buffer_deinit) struct buffer line = {};

	progress_bar_end(&r->bar);
	names_escape(text, &line);
	fprintf(stderr, "raftfsctl: snapshot %s: %s\n", r->command,
		buffer_text(&line));
}

/* --- Opening the backup --------------------------------------------------- */

static void on_read(void *context, uint64_t done_bytes, uint64_t size_bytes)
{
	struct reading *r = context;

	progress_bar_draw(&r->bar, (struct progress){PROGRESS_READ, done_bytes,
						     size_bytes});
}

static int open_source(struct reading *r, const char *file)
{
	bool is_stdin = strcmp(file, "-") == 0;

	r->source = (struct archive_source){
		.fd = is_stdin ? STDIN_FILENO
			       : open(file, O_RDONLY | O_NOCTTY | O_CLOEXEC),
		.name = is_stdin ? "stdin" : file,
		.report = on_read,
		.context = r,
	};
	if (r->source.fd < 0 || fcntl(r->source.fd, F_GETFD) < 0) {
		return status_failed(&r->problem, "read", r->source.name);
	}
	if (isatty(r->source.fd)) {
		return status_invalid(
			&r->problem, "%s is a terminal: give a file, or a pipe",
			r->source.name);
	}
	return 0;
}

/* Fail before the disk is filled, if the size is known. */
static int check_space(struct reading *r, const char *directory)
{
	struct stat file;
	uint64_t unused;
	uint64_t total;

	if (fstat(r->source.fd, &file) != 0 || !S_ISREG(file.st_mode) ||
	    directory_space(directory, &unused, &total) != 0 || total == 0 ||
	    unused >= (uint64_t)file.st_size) {
		return 0;
	}
	buffer_printf(&r->problem, "%s has ", r->source.name);
	format_size(&r->problem, (uint64_t)file.st_size, FORMAT_SIZE_SHORT);
	buffer_printf(&r->problem, ", but only ");
	format_size(&r->problem, unused, FORMAT_SIZE_SHORT);
	buffer_printf(&r->problem, " are free");
	return STATUS_NO_SPACE;
}

static int unpack(struct reading *r, const char *parent, const char *directory)
{
	int rc = check_space(r, directory);

	if (rc == 0) {
		rc = backup_contents_open(&r->contents, &r->source, directory,
					  &r->problem);
	}
	progress_bar_end(&r->bar);
	if (rc == STATUS_NO_SPACE) {
		char *why = mem_strdup(buffer_text(&r->problem));

		buffer_reset(&r->problem);
		buffer_printf(
			&r->problem,
			"not enough scratch space in %s (%s): " TMPDIR_ADVICE,
			parent, why);
		mem_free(why);
	}
	return rc;
}

/* The database is reached through its descriptor, because somebody may be able to
 * give its path to another directory. */
static int with_contents(struct reading *r, reading_work work)
{
	const char *tmpdir = getenv("TMPDIR");
	const char *parent =
		tmpdir != nullptr && tmpdir[0] != '\0' ? tmpdir : "/tmp";
	struct scratch scratch;
	char *directory;
	int rc =
		scratch_open(&scratch, parent, "raftfs-snapshot.", &r->problem);

	if (rc != 0) {
		buffer_printf(&r->problem, "; " TMPDIR_ADVICE);
		return rc;
	}
	directory = mem_printf(PROC_OWN_FDS "%d", scratch.fd);
	rc = unpack(r, parent, directory);
	if (rc == 0) {
		rc = work(r);
		backup_contents_close(&r->contents);
	}
	mem_free(directory);
	scratch_close(&scratch);
	return rc;
}

/* --- The commands --------------------------------------------------------- */

static int verify(struct reading *r)
{
	struct tree_counts counts = {};
	int rc = verify_backup(&r->contents, r->source.name, &r->bar, &counts,
			       &r->problem);

	if (rc == 0) {
		verify_backup_describe(&r->contents, &counts, r->has_option,
				       &r->out);
	}
	return rc;
}

static bool add_name(void *names, const struct fs_dirent *entry)
{
	if (!entry->is_registered) {
		buffer_append_bytes(names, entry->name);
		buffer_append(names, "", 1);
	}
	return true;
}

static bool add_tag(void *names, const struct fs_tag *tag)
{
	buffer_append(names, tag->name, strlen(tag->name) + 1);
	return true;
}

static int list(struct reading *r)
{
	struct kv_reader *tree = &r->contents.store->reader;
	CLEANUP(buffer_deinit) struct buffer names = {};
	struct fs_attr attr;
	int error = tree_walk_resolve(tree, r->path, &attr);

	if (strcmp(r->path, TREE_WALK_TAGS) == 0 ||
	    strcmp(r->path, TREE_WALK_TAGS "/") == 0) {
		error = fs_tag_each(tree, add_tag, &names);
	} else if (error == 0 && S_ISDIR(attr.mode)) {
		error = fs_readdir(tree, attr.ino, 0, UINT64_MAX, add_name,
				   &names);
	} else if (error == 0) { /* a file lists as itself */
		buffer_append(&names, r->path, strlen(r->path) + 1);
	}
	names_print(buffer_bytes(&names),
		    r->has_option	    ? NAMES_NUL
		    : isatty(STDOUT_FILENO) ? NAMES_TERMINAL
					    : NAMES_LINES,
		    &r->out);
	return error == 0 ? 0 : tree_walk_explain(error, r->path, &r->problem);
}

static void on_extracted(void *context, uint64_t done_bytes)
{
	struct reading *r = context;

	progress_bar_draw(&r->bar,
			  (struct progress){PROGRESS_EXTRACT, done_bytes,
					    r->extract_bytes});
}

static int copy(struct reading *r)
{
	struct kv_reader *tree = &r->contents.store->reader;
	struct tree_counts counts = {};
	int rc = isatty(STDERR_FILENO)
			 ? tree_walk_count(tree, r->path, &counts, &r->problem)
			 : 0;

	r->extract_bytes = counts.bytes;
	return rc == 0 ? extract_run(&r->extract, tree, r->path, &r->problem)
		       : rc;
}

static int report_losses(struct reading *r, const char *destination)
{
	const struct extract *x = &r->extract;

	if (x->disowned_count > 0) {
		char *line =
			mem_printf("note: this user may not set the owner or "
				   "group of %" PRIu64 " of the files",
				   x->disowned_count);

		print_line(r, line);
		mem_free(line);
	}
	if (x->omitted_count == 0) {
		return 0;
	}
	buffer_printf(&r->problem,
		      "%s was made without what is named above; for a complete "
		      "copy, extract as root to a filesystem that supports it",
		      destination);
	return STATUS_DENIED;
}

static int extract(struct reading *r, const char *destination)
{
	int rc;

	r->extract = (struct extract){
		.progress = on_extracted, .omitted = print_line, .context = r};
	if (strcmp(destination, "-") == 0) {
		buffer_printf(&r->problem,
			      "a copy cannot go to stdout: give a new name, or "
			      "./- for a file named -");
		return STATUS_INVALID;
	}
	rc = extract_open(&r->extract, destination, &r->problem);
	if (rc != 0) {
		return rc;
	}
	rc = with_contents(r, copy);
	extract_close(&r->extract);
	return rc == 0 ? report_losses(r, destination) : rc;
}

static int print_output(struct reading *r)
{
	progress_bar_end(&r->bar);
	if (r->out.size > 0 &&
	    (fwrite(r->out.data, 1, r->out.size, stdout) != r->out.size ||
	     fflush(stdout) != 0)) {
		return status_failed(&r->problem, "write to", "stdout");
	}
	return 0;
}

bool read_backup_is_wanted(int argc, char **argv)
{
	return argc == BACKUP_ARG_COUNT &&
	       strcmp(argv[BACKUP_ARG_MODE], BACKUP_ARGS_MODE) == 0;
}

int read_backup_main(char **argv)
{
	struct reading r = {
		.command = argv[BACKUP_ARG_COMMAND],
		.has_option = argv[BACKUP_ARG_OPTION][0] != '\0',
		.path = argv[BACKUP_ARG_PATH],
	};
	int rc = open_source(&r, argv[BACKUP_ARG_FILE]);

	log_setup("snapshot", LOG_LEVEL_WARN);
	umask(S_IRWXG | S_IRWXO);
	(void)signal(SIGXFSZ, SIG_IGN); /* the write reports it */
	if (rc == 0 && strcmp(r.command, "extract") == 0) {
		rc = extract(&r, argv[BACKUP_ARG_DESTINATION]);
	} else if (rc == 0) {
		rc = with_contents(&r, strcmp(r.command, "ls") == 0 ? list
								    : verify);
	}
	rc = rc == 0 ? print_output(&r) : rc;
	if (rc != 0) {
		print_line(&r, buffer_text(&r.problem));
	}
	buffer_deinit(&r.out);
	buffer_deinit(&r.problem);
	return rc == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
