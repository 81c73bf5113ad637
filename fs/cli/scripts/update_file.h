/* SPDX-License-Identifier: Apache-2.0 */
/* update_file.h - reads the file of `raftfsctl update`, and stores new content if the
 * file is still the same.
 *
 *   UF1  What is read was the whole content of the file at one moment during the
 *        call, whatever the node's read mode is. The same holds for its absence.
 *   UF2  The file is opened for writing only to store. Otherwise a filter that
 *        fails would raise IN_CLOSE_WRITE.
 *
 * The functions print nothing. They return 0, an error as mount_path.h has them, or
 * EAGAIN: the file has changed meanwhile, so begin again. */
#ifndef FS_CLI_SCRIPTS_UPDATE_FILE_H
#define FS_CLI_SCRIPTS_UPDATE_FILE_H

#include <sys/stat.h>
#include <time.h>

#include "base/bytes.h"
#include "fs/cli/scripts/mount_path.h"

struct update_file {
	struct mount_path path;
	int fd; /* open for reading; -1: the file is missing */
	struct stat st;
	uint64_t version;
	struct buffer content;
	uint64_t refused_version; /* by the last store; 0: none */
	bool is_in_doubt; /* the store has failed, but may still take effect */
	bool has_timer;	  /* it limits the calls in a hard mount */
	timer_t timer;
};

/* `typed` is lent until update_file_deinit(), which follows in any case. */
[[nodiscard]] int update_file_init(struct update_file *f, const char *typed);
void update_file_deinit(struct update_file *f);

/* Each attempt calls these three in order. The first sets fd and st. EINVAL: it
 * is not a regular file. */
[[nodiscard]] int update_file_open(struct update_file *f);
/* EFBIG: it exceeds LIMIT_WRITE_BYTES. ESTALE: the path leads to a file that has left
 * the tree, as a bind mount can. ENOENT: its directory is missing. By now, a user who
 * may not store has been refused. */
[[nodiscard]] int update_file_read(struct update_file *f);
[[nodiscard]] int update_file_store(struct update_file *f,
				    struct bytes content);

#endif
