/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/guard/reexec.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include "base/mem.h"
#include "fs/daemon/options/path.h"

#define SUCCESSOR "RAFTFS_SUCCESSOR"
#define DIRECTORY "RAFTFS_FOLDER"
#define REPAIRS "RAFTFS_REPAIRS"

enum { VARIABLES = 3 };

static void read_systemd(struct reexec *r)
{
	char **names = nullptr;
	int count = sd_listen_fds_with_names(0, &names);

	for (int i = 0; i < count; i++) {
		if (strcmp(names[i], REEXEC_DEVICE_NAME) == 0) {
			r->stored.at[REEXEC_DEVICE] = SD_LISTEN_FDS_START + i;
		} else if (strcmp(names[i], REEXEC_TAKEOVER_STATE_NAME) == 0) {
			r->stored.at[REEXEC_TAKEOVER_STATE] =
				SD_LISTEN_FDS_START + i;
		} else if (strcmp(names[i], REEXEC_CONFIG_NAME) == 0) {
			r->config = SD_LISTEN_FDS_START + i;
		}
		free(names[i]);
	}
	free(names);
}

static size_t count_of(char **texts)
{
	size_t count = 0;

	while (texts[count] != nullptr) {
		count++;
	}
	return count;
}

static char **copy_of(char **texts)
{
	char **copy = mem_zalloc((count_of(texts) + 1) * sizeof(char *));

	for (size_t i = 0; texts[i] != nullptr; i++) {
		copy[i] = mem_strdup(texts[i]);
	}
	return copy;
}

static void read_repairs(struct reexec *r)
{
	const char *text = getenv(REPAIRS);

	if (text == nullptr || sscanf(text, "%u %" SCNu64, &r->repair_count,
				      &r->repaired_ms) != 2) {
		r->repair_count = 0;
	}
	(void)unsetenv(REPAIRS);
}

void reexec_init(struct reexec *r, char **argv)
{
	const char *program = (const char *)getauxval(AT_EXECFN);
	const char *successor = getenv(SUCCESSOR);
	const char *directory = getenv(DIRECTORY);
	int *stored = r->stored.at;
	char here[PATH_MAX];
	int cause;

	*r = (struct reexec){.argv = copy_of(argv),
			     .guard = -1,
			     .config = -1,
			     .stored.at = {-1, -1}};
	if (successor != nullptr &&
	    sscanf(successor, "%d %d %d %d %d", &cause, &r->guard,
		   &stored[REEXEC_DEVICE], &stored[REEXEC_TAKEOVER_STATE],
		   &r->config) >= 4) {
		r->cause = (enum reexec_cause)cause;
	} else {
		directory = getcwd(here, sizeof here);
		read_systemd(r);
	}
	if (stored[REEXEC_DEVICE] >= 0 && stored[REEXEC_TAKEOVER_STATE] >= 0) {
		r->stored.count = REEXEC_STORED_COUNT;
	}
	r->directory = mem_strdup(directory != nullptr ? directory : ".");
	r->program = path_absolute(program);
	read_repairs(r);
	(void)unsetenv(SUCCESSOR);
	(void)unsetenv(DIRECTORY);
}

void reexec_deinit(struct reexec *r)
{
	for (size_t i = 0; r->argv[i] != nullptr; i++) {
		mem_free(r->argv[i]);
	}
	mem_free(r->argv);
	mem_free(r->program);
	mem_free(r->directory);
}

static int stored_at(const struct reexec *r, size_t i)
{
	return i < r->stored.count ? r->stored.at[i] : -1;
}

bool reexec_has_descriptor(const struct reexec *r, int fd)
{
	return fd == r->guard || fd == r->config ||
	       fd == stored_at(r, REEXEC_DEVICE) ||
	       fd == stored_at(r, REEXEC_TAKEOVER_STATE);
}

char **reexec_environment_new(const struct reexec *r)
{
	size_t count = count_of(environ);
	char **all = mem_zalloc((VARIABLES + count + 1) * sizeof(char *));

	all[0] = mem_printf(SUCCESSOR "=%d %d %d %d %d", (int)r->cause,
			    r->guard, stored_at(r, REEXEC_DEVICE),
			    stored_at(r, REEXEC_TAKEOVER_STATE), r->config);
	all[1] = mem_printf(DIRECTORY "=%s", r->directory);
	all[2] = mem_printf(REPAIRS "=%u %" PRIu64, r->repair_count,
			    r->repaired_ms);
	memcpy(all + VARIABLES, environ, count * sizeof(char *));
	return all;
}

void reexec_environment_free(char **environment)
{
	for (size_t i = 0; i < VARIABLES; i++) {
		mem_free(environment[i]);
	}
	mem_free(environment);
}

bool reexec_is_restart(const char *first_variable)
{
	int cause;

	return sscanf(first_variable, SUCCESSOR "=%d", &cause) == 1 &&
	       cause == REEXEC_RESTART;
}

static void set_flags(const struct reexec *r, int flags)
{
	if (r->guard >= 0) {
		(void)fcntl(r->guard, F_SETFD, flags);
	}
	if (r->config >= 0) {
		(void)fcntl(r->config, F_SETFD, flags);
	}
	for (size_t i = 0; i < r->stored.count; i++) {
		(void)fcntl(r->stored.at[i], F_SETFD, flags);
	}
}

int reexec_exec(const struct reexec *r)
{
	char **environment = reexec_environment_new(r);
	int error;

	/* During execve(2), pthread_create(3) fails with EAGAIN in all threads that
	 * share the caller's working directory, and that would end the process. A
	 * lock would not cover the threads that RocksDB and libuv start. */
	(void)unshare(CLONE_FS);
	set_flags(r, 0);
	(void)execve(r->program, r->argv, environment);
	error = errno;
	set_flags(r, FD_CLOEXEC);
	reexec_environment_free(environment);
	return error;
}
