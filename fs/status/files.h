/* SPDX-License-Identifier: Apache-2.0 */
/* files.h - the status texts that the mount shows in `.raftfs/`. */
#ifndef FS_STATUS_FILES_H
#define FS_STATUS_FILES_H

#include <sys/types.h>

#include "base/bytes.h"
#include "kv/kv.h"

/* A status text, shown as `.raftfs/<name>`. It is always available at once. */
struct control_file {
	const char *name;
	mode_t mode; /* of a regular file, or of a link whose target is the text */
	void (*text)(struct kv *kv, enum kv_reads reads, struct buffer *out);
};
/* "status" has lines of the form "key: value". "leader" has the leader's name
 * and a newline, or is empty. A file's position gives its inode number, which
 * the kernel keeps through an upgrade, so a new file goes to the end. */
const struct control_file *control_files(size_t *count);

/* Set the content of `.raftfs/socket`; path is copied. "": none. Any thread. */
void status_set_socket(const char *path);

#endif
