/* SPDX-License-Identifier: Apache-2.0 */
/* watch_scan.h - finds the inodes of a mount that some process watches.
 *
 * The kernel does not tell a filesystem of watches, but lists those of
 * inotify(7) and fanotify(7) in /proc/PID/fdinfo. Processes that this one may
 * not examine are missed. A mark of the whole mount or filesystem for
 * FAN_CLOSE_WRITE counts as a watch of every inode. */
#ifndef FS_MOUNT_INOTIFY_WATCH_SCAN_H
#define FS_MOUNT_INOTIFY_WATCH_SCAN_H

#include "base/bytes.h"
#include "base/os/mount_table.h"
#include "base/os/proc.h"

/* The time of a scan grows with the open files of all processes, so it is done
 * in steps. It begins as all zeros. One thread. */
struct watch_scan {
	bool is_running;
	uint64_t began_ms;
	/* Processor time of the last scan, or of this one if that is more. */
	uint64_t cost_us;
	struct buffer found; /* the set of the inodes, once the scan is over */
	bool has_met_fanotify; /* any scan has found such a mark */
	uint64_t spent_us;
	uint32_t minor, mount_id;
	struct proc_list processes, descriptors;
};

void watch_scan_begin(struct watch_scan *s,
		      const struct mount_table_mount *mount, uint64_t now_ms);
/* Work for about a millisecond. Return false once the scan is over. */
bool watch_scan_continue(struct watch_scan *s);
/* This may be called during a scan. */
void watch_scan_deinit(struct watch_scan *s);

bool watch_scan_has(const struct buffer *watched, uint64_t ino);

#endif
