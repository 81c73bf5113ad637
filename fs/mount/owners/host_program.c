/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/owners/host_program.h"

#include <string.h>
#include <xxhash.h>

#include "base/os/mount_table.h"

static const char passwd[] = "/etc/passwd";

/* A mount at /, /etc or /etc/passwd. */
struct cover {
	int id, parent;
	size_t place_size;
	uint64_t file; /* a hash of the device, and of the path in that */
};

static struct cover cover_of(const struct mount_table_line *line)
{
	size_t size = strcmp(line->place, "/") == 0 ? 0 : strlen(line->place);
	struct cover cover = {line->mount.id, line->parent, size, 0};
	CLEANUP(buffer_deinit) struct buffer file = {};

	buffer_printf(&file, "%s %s%s", line->mount.device,
		      strcmp(line->root, "/") == 0 ? "" : line->root,
		      passwd + size);
	cover.file = XXH3_64bits(file.data, file.size);
	return cover;
}

/* Is the cover mounted in `outer`? With nullptr: is it mounted in none of the others? */
static bool is_in(const struct cover *cover, const struct cover *outer,
		  const struct cover *all, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		if (&all[i] != cover && all[i].id == cover->parent) {
			return &all[i] == outer;
		}
	}
	return outer == nullptr;
}

/* Follow the mounts as a look-up does. Of those in one mount, the highest hides the others. */
static uint64_t resolve(const struct cover *all, size_t count)
{
	const struct cover *at = nullptr;

	for (size_t depth = 0; depth < count; depth++) {
		const struct cover *next = nullptr;

		for (size_t i = 0; i < count; i++) {
			if (is_in(&all[i], at, all, count) &&
			    (next == nullptr ||
			     all[i].place_size < next->place_size)) {
				next = &all[i];
			}
		}
		at = next != nullptr ? next : at;
	}
	return at != nullptr ? at->file : 0;
}

/* Get a number for the file that the process has as /etc/passwd. It is 0 below a chroot(2)
 * that no mount covers, as services of the host make. */
static bool identify(pid_t pid, uint64_t *file)
{
	enum { COVERS_MAX = 32 };
	struct cover covers[COVERS_MAX];
	struct mount_table table;
	struct mount_table_line line;
	size_t count = 0;
	int error = mount_table_open(&table, pid);

	while (count < COVERS_MAX && mount_table_next(&table, &line)) {
		if (strcmp(line.place, "/") == 0 ||
		    strcmp(line.place, "/etc") == 0 ||
		    strcmp(line.place, passwd) == 0) {
			covers[count++] = cover_of(&line);
		}
	}
	mount_table_close(&table);
	*file = resolve(covers, count);
	return error == 0 && count < COVERS_MAX;
}

/* Unlike the link of the namespace, the map can be read without CAP_SYS_PTRACE. */
static bool has_own_user_map(pid_t pid)
{
	char own[256], its[256];

	(void)proc_read(PROC_SELF, "uid_map", own, sizeof own);
	(void)proc_read(pid, "uid_map", its, sizeof its);
	return strcmp(own, its) == 0;
}

bool host_program_is(pid_t pid)
{
	uint64_t own, its;

	return !has_own_user_map(pid) || !identify(pid, &its) ||
	       !identify(PROC_SELF, &own) || own == its || its == 0;
}
