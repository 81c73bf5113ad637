/* SPDX-License-Identifier: Apache-2.0 */
/* event_file.h - `.raftfs/events`: the journal from the open on, as a stream.
 *
 * An open file is only a place in the journal, so a slow reader costs no
 * memory. Only the owner of the mount may open it, because it shows all paths.
 * Listings omit it, so that a program which reads all of `.raftfs` comes to an
 * end.
 *
 *   EF1  The takeover state has the place before the last READ and after it. So
 *        if that READ is served again, no byte is lost.
 *   EF2  Replies are sent with the lock held, which keeps them in order. They
 *        do not block, because the file has no pages. */
#ifndef FS_MOUNT_VIRTUAL_EVENT_FILE_H
#define FS_MOUNT_VIRTUAL_EVENT_FILE_H

#include "fs/mount/virtual/status_files.h"

#define EVENT_FILE_NAME "events"
constexpr uint64_t EVENT_FILE_NODE = VIRTUAL_DIRECTORY + 255;

/* Set m->events, after the workers have started. */
void event_file_start(struct mount *m);
/* Answer the waiting reads, once m->common.stopping is set. */
void event_file_stop(struct mount *m);
void event_file_free(struct mount *m); /* after the workers have stopped */

void event_file_open(fuse_req_t req, struct fuse_file_info *fi);
void event_file_read(fuse_req_t req, size_t size,
		     const struct fuse_file_info *fi);
void event_file_close(struct mount *m, uint64_t id); /* ignores an unknown id */
/* The holder has failed this request (absence.h, AB3). If it was a READ, its
 * bytes are still to be read. If it was an OPEN, no RELEASE follows. */
void event_file_undo(struct mount *m, uint64_t unique);
/* The handler of POLL for all files. The others are always ready. */
void event_file_poll(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi,
		     struct fuse_pollhandle *handle);

#endif
