/* SPDX-License-Identifier: Apache-2.0 */
/* generated_file.h - files whose content is made when they are looked up.
 *
 * Programs compare what they read with the size from fstat(2), and the kernel
 * asks for the size by node number, not by open file. So a generated file never
 * changes: each lookup of a name creates a new node with its own content. Size,
 * times and content then agree for every program, however it reads the file.
 *
 * A file that nobody has open is kept for a while, because its node may still
 * be opened or looked at. If it is gone by then, it is made again.
 *
 * The texts of open files count against their users (fs/status/local/holdings.h).
 *
 * Any thread; one lock, never held while content is generated. */
#ifndef FS_MOUNT_HANDLE_GENERATED_FILE_H
#define FS_MOUNT_HANDLE_GENERATED_FILE_H

#include <pthread.h>
#include <stdint.h>
#include <sys/queue.h>

#include "base/bytes.h"
#include "fs/mount/saved/takeover_state.h"

enum { GENERATED_FILES_IDLE = 64 };

struct generated_file {
	uint64_t node;
	struct buffer content;
	int64_t made_ns; /* since 1970 */
	unsigned users;
	TAILQ_ENTRY(generated_file) link;
};

struct generated_files {
	pthread_mutex_t lock;
	TAILQ_HEAD(generated_file_queue, generated_file) all; /* latest first */
	size_t idle;			       /* how many have no users */
	struct open_generated_file *open;      /* uthash by id */
	struct takeover_state *takeover_state; /* or nullptr */
};

/* The files that are open according to the takeover state are open again. */
void generated_files_init(struct generated_files *g,
			  struct takeover_state *takeover_state);
/* This also frees the files that are still in use. */
void generated_files_deinit(struct generated_files *g);

/* Add the file of node and take over its content. generated_files_unuse() the
 * result. */
struct generated_file *generated_files_add(struct generated_files *g,
					   uint64_t node,
					   struct buffer *content);
/* Return the latest file of node; generated_files_unuse() it. nullptr: there is
 * none any more, or it was made before oldest_ns. */
struct generated_file *generated_files_use(struct generated_files *g,
					   uint64_t node, int64_t oldest_ns);
void generated_files_unuse(struct generated_files *g,
			   struct generated_file *file);

/* A use of `file` becomes the open file `id`, until generated_files_close(). False:
 * the user holds too much, and the use stays the caller's. */
[[nodiscard]] bool generated_files_open(struct generated_files *g,
					struct generated_file *file,
					uint64_t id, uint32_t uid);
const struct generated_file *generated_files_get(struct generated_files *g,
						 uint64_t id);
void generated_files_close(struct generated_files *g,
			   uint64_t id); /* ignores an unknown id */

#endif
