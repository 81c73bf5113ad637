/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/status/local/covered_report.h"

#include <stdatomic.h>

static atomic_int directory = -1;
static atomic_int measured_count;

void covered_report_start(const char *mountpoint, const struct covered_dir *dir)
{
	directory = covered_dir_open(mountpoint, dir);
	measured_count = (int)dir->count;
}

void covered_report_health(struct health *h)
{
	int present = directory >= 0 ? covered_dir_count(directory) : -1;
	int count = present >= 0 ? present : measured_count;

	if (count == 0) {
		return;
	}
	health_note(h, "hidden",
		    "%s%d local file%s %s hidden below the mount "
		    "point: bind-mount its parent directory "
		    "elsewhere to get there",
		    count == COVERED_DIR_COUNT_MAX ? "at least " : "", count,
		    count == 1 ? "" : "s",
		    present < 0 ? (count == 1 ? "was" : "were")
				: (count == 1 ? "is" : "are"));
}
