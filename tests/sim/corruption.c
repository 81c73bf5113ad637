/* SPDX-License-Identifier: Apache-2.0 */
/* corruption.c - flips a bit of synced data, in a log segment or in the state
 * file. It also finds out whether the repair has ended. */
#include <string.h>

#include "tests/sim/files.h"
#include "tests/sim/sim_internal.h"

struct target {
	struct vnode
		*directory; /* the current log, not one that was set aside */
	struct vnode *file;
	unsigned files; /* suitable files so far */
};

static struct vnode *look(int node, const char *name)
{
	const struct host *h = &sim.hosts[node];
	struct vnode *above, *data;
	const char *last;

	if (files_walk(h->files, h->files->root, h->directory + strlen("/sim"),
		       &above, &last) != 0) {
		return nullptr;
	}
	data = files_look(above, last);
	return data == nullptr || name == nullptr ? data
						  : files_look(data, name);
}

static void fit(void *context, const char *name, struct vnode *file)
{
	struct target *target = context;

	/* Choose only synced files. A crash may lose other data anyway. */
	if (file->parent == target->directory &&
	    strncmp(name, "log-0", 5) == 0 && file->inode->write_count == 0 &&
	    sim_below(&sim.disk, ++target->files) == 0) {
		target->file = file;
	}
}

static bool has(const struct files_names *names, const char *name)
{
	for (size_t i = 0; i < names->count; i++) {
		if (strcmp(names->at[i].text, name) == 0) {
			return true;
		}
	}
	return false;
}

bool disk_is_repaired(int node)
{
	const struct vnode *data = look(node, nullptr);

	return data != nullptr && !has(&data->now, "repair") &&
	       !has(&data->durable, "repair") &&
	       !disk_has_damaged_state(node) &&
	       !has(&data->durable, "state-damaged");
}

bool disk_has_damaged_state(int node)
{
	return look(node, "state-damaged") != nullptr;
}

/* Return the state file if it is synced. Corrupting it stands in
 * for a bad sector in the database. */
static struct vnode *state_file_of(int node)
{
	struct vnode *file = look(node, "state");

	return file != nullptr && file->inode != nullptr &&
			       file->inode->write_count == 0
		       ? file
		       : nullptr;
}

bool disk_corrupt(int node)
{
	struct target target = {.directory = look(node, "log")};
	const char *what = "log";
	struct content *now;
	size_t used, at;
	uint8_t was, is;

	if (sim_below(&sim.disk, 4) == 0) {
		what = "state";
		target.file = state_file_of(node);
	} else {
		files_each(sim.hosts[node].files->root, fit, &target);
	}
	if (target.file == nullptr) {
		return false;
	}
	now = &target.file->inode->now;
	used = now->size;
	while (used > 0 && now->data[used - 1] == 0) {
		used--;
	}
	at = (size_t)sim_below(&sim.disk, used);
	was = used > 0 ? now->data[at] : 0;
	is = was ^ (uint8_t)(1u << sim_below(&sim.disk, 8));
	/* Avoid zeros, because they look like a torn write (segment.h). */
	if (was == 0 || is == 0) {
		return false;
	}
	now->data[at] = is;
	target.file->inode->durable.data[at] = is;
	report(SIM_EV_DISK, node, "corruption: a byte of the %s, offset %zu",
	       what, at);
	return true;
}
