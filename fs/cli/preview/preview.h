/* SPDX-License-Identifier: Apache-2.0 */
/* preview.h - shows what an apply or a restore would do, before it changes anything.
 *
 * The run has its path (tree_path.h). The functions return exit codes, as those of run.h do. */
#ifndef FS_CLI_PREVIEW_PREVIEW_H
#define FS_CLI_PREVIEW_PREVIEW_H

#include "fs/cli/run.h"

/* Print each name that an apply of the local directory would add, change or remove. */
[[nodiscard]] int preview_list(const struct run *run, const char *directory);
/* If a person may have typed the command without --yes or RAFTFS_YES=1, and it would destroy
 * something for good or apply to the root, ask. directory is nullptr for a restore.
 * EXIT_SUCCESS: go on. */
[[nodiscard]] int preview_confirm(const struct run *run, const char *directory);

#endif
