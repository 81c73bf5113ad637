/* SPDX-License-Identifier: Apache-2.0 */
/* deleted_files.h - keeps the deleted files that this node holds from passing the limits
 * of their directory.
 *
 * A deleted file stops counting at once, so that a program can use the room that it has
 * made. The leader needs seconds to learn that the file is still in use, and then has it
 * counted again (fs/tree/records/orphan_count.h). In that time a program could fill the
 * directory any number of times, deleting each file while it keeps it open.
 *
 * So each node follows the deletions in limited directories. When the deleted files that
 * it holds exceed a limit by themselves, it proposes to count them. A local disk would not
 * have had room for them, so this disturbs no program that stays within its limits. If the
 * last deletion came from this node, the proposal precedes its reply.
 *
 * If the proposal fails, or the node cannot tell that a file is held, the leader still
 * counts the file later. */
#ifndef FS_MOUNT_REQUEST_DELETED_FILES_H
#define FS_MOUNT_REQUEST_DELETED_FILES_H

struct mount;

/* The mount is lent until deleted_files_stop(). */
struct deleted_files *deleted_files_start(struct mount *m);
void deleted_files_stop(struct deleted_files *d);

#endif
