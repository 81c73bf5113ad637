/* SPDX-License-Identifier: Apache-2.0 */
/* arguments.h - the command line of raftfs-volumes(8). */
#ifndef FS_VOLUMES_ARGUMENTS_H
#define FS_VOLUMES_ARGUMENTS_H

#include "fs/volumes/layout.h"

/* The texts last until the process exits. */
struct arguments {
	struct layout_place place;
	const char *socket;
	const char *state;
	uint64_t wait_ms;
};

/* After --help and --version the process exits with 0. After a mistake it prints one
 * line and exits with 2. */
void arguments_parse(struct arguments *a, int argc, char **argv);

#endif
