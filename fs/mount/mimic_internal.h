/* SPDX-License-Identifier: Apache-2.0 */
/* mimic_internal.h - what the files of mimic.h share. */
#ifndef FS_MOUNT_MIMIC_INTERNAL_H
#define FS_MOUNT_MIMIC_INTERNAL_H

#include "fs/mount/mimic.h"
#include "fs/mount/mimic_process.h"
#include "fs/mount/status_files.h"
#include "fs/tree/journal.h"

/* Inodes that the tree never has. They stand in where an event needs only a name. */
#define MIMIC_SOME_FILE (VIRT_DIR - 1)
#define MIMIC_SOME_FOLDER (VIRT_DIR - 2)

enum { MIMIC_NAMES = 4 }; /* those of a rename, and their removed folders */

/* A name as it was before the change. */
struct mimic_name {
	uint64_t dir;
	char text[LIMIT_NAME_BYTES + 1];
	uint64_t ino; /* 0: it was absent */
	uint32_t type;
	bool is_removed; /* by the call, which lowers the kernel's link count */
	bool is_due;	 /* the kernel must look it up before the call */
};

/* How the requests of one call are answered. */
struct mimic_script {
	uint64_t token; /* 0: no call is under way */
	uint64_t ino;
	size_t name_count;
	struct mimic_name names[MIMIC_NAMES];
	bool is_done; /* the kernel raises the event, so the names are over */
};

struct mimic {
	struct mount *mount;
	pthread_t thread;
	atomic_bool is_renaming;
	atomic_bool is_stopping;
	atomic_bool has_news, is_idle;
	_Atomic uint64_t used_ms; /* the last request of another process */
	pthread_mutex_t lock;	  /* for the waits and the script */
	pthread_cond_t wake;
	struct mimic_script script;

	/* The rest is for the thread. All changes of the journal below `seen` were
	 * compared with `watched`, and those below `decided` with a scan that came
	 * after them. */
	uint64_t seen, decided;
	struct buffer watched;
	uint64_t scanned_ms;
	uint64_t scan_due_ms;
	uint64_t dropped; /* changes, since the last line in the log */
	uint64_t logged_ms;
	int error; /* of the last of these */
};

/* mimic_call.c: raise the events of one change. Return 0 or an errno. Blocks. */
int mimic_call(struct mimic *mimic, const struct fs_event *e);

#endif
