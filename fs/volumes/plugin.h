/* SPDX-License-Identifier: Apache-2.0 */
/* plugin.h - what the threads of raftfs-volumes share. The fields never change after
 * the start, and last until the process exits. */
#ifndef FS_VOLUMES_PLUGIN_H
#define FS_VOLUMES_PLUGIN_H

#include "fs/volumes/layout.h"

/* Every thread that calls the mount must have this name, or a hard mount lets it wait
 * (fs/mount/hard/soft_callers.h). */
#define PLUGIN_NAME "raftfs-volumes"

struct plugin {
	struct layout_place place;
	uint64_t wait_ms; /* of a Mount, for a node that is away */
	int known_names;  /* the directory of known_names.h */
	int ages;	  /* that of ages.h */
	struct uses *uses;
	struct trash *trash;
	struct watcher *watcher;
};

#endif
