/* SPDX-License-Identifier: Apache-2.0 */
#include "raft/node/datadir/data_directory.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/os/reclaim.h"
#include "base/status.h"
#include "raft/node/datadir/place_file.h"
#include "raft/node/options.h"

/* Names that may exist before a node has begun: those of the filesystem, and
 * those left by a start that was interrupted or refused. */
static const char *const before[] = {
	"lost+found",	 "lock",	   "identity.new",
	"raftfs.log",	 "raftfs.log.old", "control",
	"reserve-trial", "key.new",	   RECLAIM_COPY_NAME,
};
/* Names that exist later. One that ends in '-' or '.' is a prefix. */
static const char *const ours[] = {
	"identity",   "log",	  "promise",	 "promise.", "committed",
	"reserve",    "reserve-", "state",	 "state-",   "state.",
	"snapshot-",  "incoming", "incoming.",	 "saving",   "saving.",
	"unfinished", "notes",	  "repair",	 "repair.",  "damaged",
	"damaged.",   "log.",	  "key",	 "diverged", "diverged.",
	"place",      "place.",	  "last-backup",
};
/* Names that do not belong to a node, or that are removed last. */
static const char *const kept[] = {
	"lost+found", "lock", "identity", "raftfs.log", "raftfs.log.old",
};

static bool is_among(const char *const *names, size_t count, const char *name)
{
	for (size_t i = 0; i < count; i++) {
		size_t size = strlen(names[i]);
		bool begins = strchr("-.", names[i][size - 1]) != nullptr;

		if (begins ? strncmp(names[i], name, size) == 0
			   : strcmp(names[i], name) == 0) {
			return true;
		}
	}
	return false;
}

struct content {
	bool is_nodes; /* it has an identity or a log */
	bool fresh;
	char foreign[256]; /* a name that is not a node's, or "" */
};

static int look_at(void *context, const char *name)
{
	struct content *c = context;

	if (is_among(before, COUNT_OF(before), name)) {
		return 0;
	}
	c->fresh = false;
	c->is_nodes = c->is_nodes || strcmp(name, "identity") == 0 ||
		      strcmp(name, "log") == 0;
	if (!is_among(ours, COUNT_OF(ours), name)) {
		(void)snprintf(c->foreign, sizeof c->foreign, "%s", name);
	}
	return 0;
}

static int check_content(const char *path, bool *fresh, struct buffer *problem)
{
	struct content c = {.fresh = true};

	if (directory_list(path, look_at, &c) != 0) {
		return status_failed(problem, "read the data directory", path);
	}
	if (!c.is_nodes && c.foreign[0] != 0) {
		buffer_printf(problem,
			      "%s holds '%s' and is not a data directory: give "
			      "one that is empty or missing",
			      path, c.foreign);
		return STATUS_FOREIGN;
	}
	*fresh = c.fresh;
	return 0;
}

bool data_directory_is_unused(const char *path)
{
	struct content c = {};

	return directory_list(path, look_at, &c) == 0 && !c.is_nodes &&
	       c.foreign[0] == 0;
}

void data_directory_before_reclaim(int fd)
{
	place_file_before_reclaim(fd);
}

static int check_mode(const char *path, const struct stat *st,
		      struct buffer *problem)
{
	if ((st->st_mode & (S_IWGRP | S_IWOTH)) != 0) {
		buffer_printf(problem,
			      "the data directory %s may be written by others "
			      "(mode %04o): chmod 700 it",
			      path, (unsigned)(st->st_mode & 07777));
		return STATUS_DENIED;
	}
	if ((st->st_mode & (S_IRWXG | S_IRWXO)) == 0 ||
	    st->st_uid != geteuid()) {
		return 0;
	}
	if (chmod(path, S_IRWXU) != 0) {
		return status_failed(problem, "set mode 700 on", path);
	}
	log_info("gave mode 0700 to the data directory %s", path);
	return 0;
}

int data_directory_open(const char *path, struct data_directory *data_directory,
			struct buffer *problem)
{
	struct stat st;
	int rc;

	*data_directory = (struct data_directory){.fresh = true};
	if (stat(path, &st) != 0 || !S_ISDIR(st.st_mode)) {
		return options_directory(path, &data_directory->made, problem);
	}
	rc = check_content(path, &data_directory->fresh, problem);
	if (rc == 0) {
		rc = check_mode(path, &st, problem);
	}
	return rc == 0 ? options_directory(path, &data_directory->made, problem)
		       : rc;
}

/* --- Emptying the directory ----------------------------------------------- */

static int clear(void *context, const char *name)
{
	char *path;

	if (is_among(kept, COUNT_OF(kept), name) ||
	    (!is_among(before, COUNT_OF(before), name) &&
	     !is_among(ours, COUNT_OF(ours), name))) {
		return 0;
	}
	path = mem_printf("%s/%s", *(const char *const *)context, name);
	if (unlink(path) != 0) {
		(void)directory_remove(path);
	}
	mem_free(path);
	return 0;
}

void data_directory_clear(const char *path,
			  const struct data_directory *data_directory)
{
	CLEANUP(mem_release) char *identity = mem_printf("%s/identity", path);
	CLEANUP(mem_release) char *lock = mem_printf("%s/lock", path);

	CHECK(data_directory->fresh);
	if (directory_list(path, clear, &path) != 0 ||
	    directory_sync(path) != 0) {
		log_warn("cannot clear the directory %s", path);
	} else { /* the next start would refuse a log without identity */
		(void)unlink(identity);
	}
	(void)unlink(lock);
	if (data_directory->made) {
		(void)rmdir(path); /* fails if a text log remains */
	}
}
