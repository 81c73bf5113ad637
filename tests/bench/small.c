/* SPDX-License-Identifier: Apache-2.0 */
/* small.c - measures files of 100 bytes in an empty directory.
 *
 *   small load DIRECTORY THREADS SECONDS NAME...
 *       runs each named workload for SECONDS
 *   small synced DIRECTORY THREADS SECONDS NAME...
 *       the same, with an fsync(2) before a written file is closed
 *   small nobody DIRECTORY SECONDS
 *       runs stat and read as the user nobody, on files that the caller owns
 *   small overwrite|watch DIRECTORY THREADS STOP
 *       runs that workload until there is a file STOP, an absolute path
 *   small seen DIRECTORY OTHER SECONDS
 *       writes in DIRECTORY and reads in OTHER, the same one on another node
 *   small spread DIRECTORY COUNT
 *       makes so many files, three directories deep
 *   small walk-stat|walk-cat DIRECTORY COUNT SECONDS
 *       visits these files in a circle for SECONDS, and each at least once
 *
 * Each thread has a directory and files of its own. Its paths are relative to
 * DIRECTORY, so that they are equally long on every filesystem. */
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/bench/clients.h"
#include "tests/bench/measure.h"

enum {
	CONTENT_BYTES = 100,
	NAME_BYTES = 64,
	HOT_FILES = 4, /* per thread, to overwrite and read */
	LEAF_DIRECTORIES = 20,
	NOBODY = 65534,
	SAMPLES_MAX = 1 << 18,
	SEEN_LIMIT_SECONDS = 30,
};

static char content[CONTENT_BYTES];
static bool is_synced;
/* Made beforehand, because formatting is a visible part of a cached stat. */
static char hot[CLIENTS_MAX][HOT_FILES][NAME_BYTES];
static char absent[CLIENTS_MAX][HOT_FILES][NAME_BYTES];

static void store(const char *path, int flags, const char *data)
{
	int fd = open(path, O_WRONLY | flags, 0644);

	if (fd < 0 || write(fd, data, CONTENT_BYTES) != CONTENT_BYTES ||
	    (is_synced && fsync(fd) != 0) || close(fd) != 0) {
		die(path);
	}
}

static bool shows(const char *path, const char *want)
{
	char data[CONTENT_BYTES + 1];
	int fd = open(path, O_RDONLY);
	ssize_t n;

	if (fd < 0) {
		return false;
	}
	n = read(fd, data, sizeof data);
	close(fd);
	return n == CONTENT_BYTES && memcmp(data, want, CONTENT_BYTES) == 0;
}

static void make_directory(struct client *c)
{
	char path[NAME_BYTES];

	snprintf(path, sizeof path, "t%zu", c->id);
	if (mkdir(path, 0755) != 0 && errno != EEXIST) {
		die(path);
	}
}

static void make_files(struct client *c)
{
	make_directory(c);
	for (size_t i = 0; i < HOT_FILES; i++) {
		snprintf(hot[c->id][i], NAME_BYTES, "t%zu/hot%zu", c->id, i);
		snprintf(absent[c->id][i], NAME_BYTES, "t%zu/not%zu", c->id, i);
		if (!shows(hot[c->id][i], content)) {
			store(hot[c->id][i], O_CREAT, content);
		}
	}
}

static void open_file(struct client *c, const char *name, int flags)
{
	char path[NAME_BYTES];

	make_directory(c);
	snprintf(path, sizeof path, "t%zu/%s", c->id, name);
	c->fd = open(path, O_WRONLY | O_CREAT | flags, 0644);
	if (c->fd < 0) {
		die(path);
	}
}

static void open_to_append(struct client *c)
{
	open_file(c, "log", O_APPEND);
}

static void open_to_lock(struct client *c)
{
	open_file(c, "lock", 0);
}

static void create_one(struct client *c)
{
	char path[NAME_BYTES];

	snprintf(path, sizeof path, "t%zu/new%zu", c->id, c->pass);
	store(path, O_CREAT | O_EXCL, content);
}

static void create_in_shared_directory(struct client *c)
{
	char path[NAME_BYTES];

	snprintf(path, sizeof path, "t%zu-new%zu", c->id, c->pass);
	store(path, O_CREAT | O_EXCL, content);
}

static void overwrite_one(struct client *c)
{
	store(hot[c->id][c->pass % HOT_FILES], O_TRUNC, content);
}

static void append_one(struct client *c)
{
	if (write(c->fd, content, CONTENT_BYTES) != CONTENT_BYTES) {
		die("append");
	}
}

static void read_one(struct client *c)
{
	if (!shows(hot[c->id][c->pass % HOT_FILES], content)) {
		die("a file does not show its content");
	}
}

static void stat_file(const char *path)
{
	struct stat st;

	if (stat(path, &st) != 0 || st.st_size != CONTENT_BYTES) {
		die(path);
	}
}

static void stat_one(struct client *c)
{
	stat_file(hot[c->id][c->pass % HOT_FILES]);
}

/* The calls of cat(1). */
static void cat_file(const char *path)
{
	char data[CONTENT_BYTES + 1];
	int fd = open(path, O_RDONLY);
	struct stat st;

	if (fd < 0 || fstat(fd, &st) != 0 ||
	    read(fd, data, sizeof data) != CONTENT_BYTES ||
	    read(fd, data, sizeof data) != 0 || close(fd) != 0) {
		die(path);
	}
}

static void stat_absent(struct client *c)
{
	const char *path = absent[c->id][c->pass % HOT_FILES];
	struct stat st;

	if (stat(path, &st) == 0 || errno != ENOENT) {
		die(path);
	}
}

static void write_one(struct client *c)
{
	if (pwrite(c->fd, content, CONTENT_BYTES, 0) != CONTENT_BYTES) {
		die("write");
	}
}

static void flock_one(struct client *c)
{
	if (flock(c->fd, LOCK_EX) != 0) {
		die("flock");
	}
}

static void unlock_one(struct client *c)
{
	if (flock(c->fd, LOCK_UN) != 0) {
		die("unlock");
	}
}

static const struct workload workloads[] = {
	{.prepare = make_directory, .steps = {{"create", create_one}}},
	{.steps = {{"create-shared", create_in_shared_directory}}},
	{.prepare = make_files, .steps = {{"overwrite", overwrite_one}}},
	{.prepare = make_files,
	 .steps = {{"paced", overwrite_one}},
	 .period_ns = 10000000},
	{.prepare = open_to_append, .steps = {{"append", append_one}}},
	{.prepare = make_files, .steps = {{"read", read_one}}},
	{.prepare = make_files, .steps = {{"stat", stat_one}}},
	{.prepare = make_files,
	 .steps = {{"watch", stat_one}},
	 .period_ns = 100000000},
	{.prepare = make_files, .steps = {{"absent", stat_absent}}},
	{.prepare = open_to_lock,
	 .steps = {{"flock", flock_one},
		   {"unlock", unlock_one},
		   {"write", write_one}}},
	{},
};

/* --- Many files ----------------------------------------------------------- */

/* Successive files are in different directories, of which there are 2 + 4 + 20. */
static void spread_path(char path[NAME_BYTES], size_t index)
{
	snprintf(path, NAME_BYTES, "a%zu/b%zu/c%zu/file%zu", index % 2,
		 index % 4, index % LEAF_DIRECTORIES, index);
}

static void make_parents(char *path)
{
	for (char *end = strchr(path, '/'); end != nullptr;
	     end = strchr(end + 1, '/')) {
		*end = '\0';
		if (mkdir(path, 0755) != 0 && errno != EEXIST) {
			die(path);
		}
		*end = '/';
	}
}

static void spread(size_t count)
{
	char path[NAME_BYTES];

	for (size_t i = 0; i < count; i++) {
		spread_path(path, i);
		if (i < LEAF_DIRECTORIES) {
			make_parents(path);
		}
		store(path, O_CREAT | O_EXCL, content);
	}
}

static void walk(const char *name, size_t count, double seconds)
{
	void (*visit)(const char *) =
		strcmp(name, "walk-stat") == 0 ? stat_file : cat_file;
	int64_t start = clock_ns();
	char path[NAME_BYTES];
	struct samples s;

	samples_init(&s, SAMPLES_MAX);
	while (s.count < count ||
	       clock_ns() - start < (int64_t)(seconds * 1e9)) {
		int64_t before;

		spread_path(path, s.count % count);
		before = clock_ns();
		visit(path);
		samples_add(&s, clock_ns() - before);
	}
	samples_print(name, &s, 1, clock_ns() - start);
	printf("%s.calls %" PRIu64 "\n", name, s.count);
	samples_deinit(&s);
}

/* --- Two nodes ------------------------------------------------------------ */

/* Read until the file shows `want`. True if the first read did not. */
static bool was_stale(const char *path, const char *want)
{
	int64_t start = clock_ns();
	bool is_stale = false;

	while (!shows(path, want)) {
		is_stale = true;
		if ((clock_ns() - start) / 1000000000 >= SEEN_LIMIT_SECONDS) {
			die("never seen elsewhere");
		}
	}
	return is_stale;
}

/* If `is_new`, each write makes a new file. Otherwise all go to the same
 * file. */
static void seen(const char *directory, const char *other, double seconds,
		 bool is_new)
{
	char here[PATH_MAX], there[PATH_MAX], want[CONTENT_BYTES + 1];
	int64_t start = clock_ns(), now, before, written;
	struct samples after, whole;
	unsigned number = 0, stale = 0;

	samples_init(&after, SAMPLES_MAX);
	samples_init(&whole, SAMPLES_MAX);
	do {
		number++;
		snprintf(here, sizeof here, "%s/seen%u", directory,
			 is_new ? number : 0);
		snprintf(there, sizeof there, "%s/seen%u", other,
			 is_new ? number : 0);
		snprintf(want, sizeof want, "%0*u", CONTENT_BYTES, number);
		if (!is_new && number == 1) {
			store(here, O_CREAT, content);
			was_stale(there, content);
		}
		/* The reader caches the old content, or the name's absence. */
		shows(there, want);
		before = clock_ns();
		store(here, O_CREAT | O_TRUNC, want);
		written = clock_ns();
		stale += was_stale(there, want);
		now = clock_ns();
		samples_add(&after, now - written);
		samples_add(&whole, now - before);
	} while (now - start < (int64_t)(seconds * 1e9));
	samples_print(is_new ? "seen-new-after" : "seen-again-after", &after, 1,
		      now - start);
	samples_print(is_new ? "seen-new-total" : "seen-again-total", &whole, 1,
		      now - start);
	printf("%s %g %%\n", is_new ? "seen-new-stale" : "seen-again-stale",
	       100.0 * stale / number);
	samples_deinit(&after);
	samples_deinit(&whole);
}

static void enter(const char *directory)
{
	if (chdir(directory) != 0) {
		die(directory);
	}
}

static void read_as_nobody(double seconds)
{
	make_files(&(struct client){.id = 0});
	if (setgroups(0, nullptr) != 0 || setgid(NOBODY) != 0 ||
	    setuid(NOBODY) != 0) {
		die("become nobody");
	}
	clients_run(workload_named(workloads, "stat"), 1, seconds, nullptr);
	clients_run(workload_named(workloads, "read"), 1, seconds, nullptr);
}

int main(int argc, char **argv)
{
	memset(content, 'x', sizeof content);
	is_synced = argc > 1 && strcmp(argv[1], "synced") == 0;
	if (argc > 5 && (is_synced || strcmp(argv[1], "load") == 0)) {
		enter(argv[2]);
		for (int i = 5; i < argc; i++) {
			clients_run(workload_named(workloads, argv[i]),
				    (size_t)atoi(argv[3]), atof(argv[4]),
				    nullptr);
		}
	} else if (argc == 5 && (strcmp(argv[1], "overwrite") == 0 ||
				 strcmp(argv[1], "watch") == 0)) {
		enter(argv[2]);
		clients_run(workload_named(workloads, argv[1]),
			    (size_t)atoi(argv[3]), 0, argv[4]);
	} else if (argc == 5 && strcmp(argv[1], "seen") == 0) {
		seen(argv[2], argv[3], atof(argv[4]) / 2, true);
		seen(argv[2], argv[3], atof(argv[4]) / 2, false);
	} else if (argc == 4 && strcmp(argv[1], "nobody") == 0) {
		enter(argv[2]);
		read_as_nobody(atof(argv[3]));
	} else if (argc == 4 && strcmp(argv[1], "spread") == 0) {
		enter(argv[2]);
		spread((size_t)atoi(argv[3]));
	} else if (argc == 5 && atoi(argv[3]) > 0 &&
		   (strcmp(argv[1], "walk-stat") == 0 ||
		    strcmp(argv[1], "walk-cat") == 0)) {
		enter(argv[2]);
		walk(argv[1], (size_t)atoi(argv[3]), atof(argv[4]));
	} else {
		fputs("usage: see the top of small.c\n", stderr);
		return 2;
	}
	return 0;
}
