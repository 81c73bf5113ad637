/* SPDX-License-Identifier: Apache-2.0 */
/* same_content.h - compares a local file with one in the tree. */
#ifndef FS_CLI_PREVIEW_SAME_CONTENT_H
#define FS_CLI_PREVIEW_SAME_CONTENT_H

#include "fs/cli/run.h"

/* Ask the daemon of the run for `path`. A file that cannot be read equals no other. */
bool same_content(const struct run *run, const char *path, const char *local);

#endif
