/* SPDX-License-Identifier: Apache-2.0 */
#include "base/os/mount_table.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "base/os/descriptors.h"
#include "base/status.h"

/* --- Lines ---------------------------------------------------------------- */

/* Undo the octal escapes of the table in place. */
static void unescape(char *text)
{
	char *to = text;

	for (; *text != '\0'; text++, to++) {
		if (text[0] == '\\' && text[1] >= '0' && text[1] <= '3' &&
		    text[2] != '\0' && text[3] != '\0') {
			*to = (char)((text[1] - '0') * 64 +
				     (text[2] - '0') * 8 + (text[3] - '0'));
			text += 3;
		} else {
			*to = *text;
		}
	}
	*to = '\0';
}

/* A line has: id, parent, device, root, place, options, ... "-", type, source,
 * ... The text is changed, and line points into it. False: it has another
 * format. */
static bool parse_line(char *text, struct mount_table_line *line)
{
	enum { ID, PARENT, DEVICE, ROOT, PLACE, FIELDS };
	char *dash = strstr(text, " - ");
	struct mount_table_mount *m = &line->mount;
	char *field[FIELDS];
	char *rest = text;

	for (size_t i = 0; i < FIELDS; i++) {
		field[i] = strsep(&rest, " ");
		if (field[i] == nullptr) {
			return false;
		}
	}
	if (dash == nullptr || rest == nullptr) {
		return false;
	}
	line->is_read_only = strncmp(rest, "ro", 2) == 0;
	m->id = atoi(field[ID]);
	(void)snprintf(m->device, sizeof m->device, "%s", field[DEVICE]);
	rest = dash + strlen(" - ");
	line->type = strsep(&rest, " ");
	m->is_own = strcmp(line->type, MOUNT_TABLE_OWN_TYPE) == 0;
	unescape(field[ROOT]);
	unescape(field[PLACE]);
	line->parent = atoi(field[PARENT]);
	line->root = field[ROOT];
	line->place = field[PLACE];
	return true;
}

int mount_table_open(struct mount_table *table, pid_t pid)
{
	*table = (struct mount_table){
		.file = proc_open_stream(pid, "mountinfo")};
	return table->file != nullptr ? 0 : errno;
}

bool mount_table_next(struct mount_table *table, struct mount_table_line *line)
{
	while (table->file != nullptr &&
	       getline(&table->text, &table->capacity, table->file) > 0) {
		if (parse_line(table->text, line)) {
			return true;
		}
	}
	return false;
}

void mount_table_close(struct mount_table *table)
{
	if (table->file != nullptr) {
		(void)fclose(table->file);
	}
	free(table->text); /* getline() allocated it */
	*table = (struct mount_table){};
}

/* --- Searches ------------------------------------------------------------- */

bool mount_table_find_only(struct buffer *place)
{
	struct mount_table table;
	struct mount_table_line line;
	size_t count = 0;

	(void)mount_table_open(&table, PROC_SELF);
	while (mount_table_next(&table, &line)) {
		if (line.mount.is_own && count++ == 0) {
			buffer_printf(place, "%s", line.place);
		}
	}
	mount_table_close(&table);
	return count == 1;
}

bool mount_table_above(struct bytes path, struct buffer *place)
{
	struct mount_table table;
	struct mount_table_line line;
	size_t longest = 0;
	bool is_own = false;

	(void)mount_table_open(&table, PROC_SELF);
	while (mount_table_next(&table, &line)) {
		size_t size = strlen(line.place);

		if (size >= longest && size > 1 &&
		    bytes_starts_with(path, bytes_of(line.place, size)) &&
		    (size == path.size || path.data[size] == '/')) {
			longest = size;
			is_own = line.mount.is_own;
		}
	}
	mount_table_close(&table);
	buffer_append(place, path.data, longest);
	return is_own;
}

bool mount_table_has(dev_t device, const char *type)
{
	char text[MOUNT_TABLE_DEVICE_BYTES];
	struct mount_table table;
	struct mount_table_line line;
	bool has = false;

	(void)snprintf(text, sizeof text, "%u:%u", major(device),
		       minor(device));
	(void)mount_table_open(&table, PROC_SELF);
	while (!has && mount_table_next(&table, &line)) {
		has = strcmp(line.mount.device, text) == 0 &&
		      strcmp(line.type, type) == 0;
	}
	mount_table_close(&table);
	return has;
}

/* Find the last line that is_wanted() accepts: of several mounts at one place,
 * it is the one on top. STATUS_NOT_FOUND: there is none. STATUS_IO: the table
 * cannot be read. */
static int find(bool (*is_wanted)(const struct mount_table_mount *m,
				  const char *place, const void *context),
		const void *context, struct mount_table_mount *found)
{
	struct mount_table table;
	struct mount_table_line line;
	int rc = STATUS_NOT_FOUND;

	if (mount_table_open(&table, PROC_SELF) != 0) {
		return STATUS_IO;
	}
	while (mount_table_next(&table, &line)) {
		if (is_wanted(&line.mount, line.place, context)) {
			*found = line.mount;
			rc = 0;
		}
	}
	mount_table_close(&table);
	return rc;
}

static bool is_at(const struct mount_table_mount *, const char *place,
		  const void *context)
{
	return strcmp(place, context) == 0;
}

bool mount_table_at(const char *place, struct mount_table_mount *mount)
{
	return find(is_at, place, mount) == 0;
}

/* --- One mount ------------------------------------------------------------ */

/* A mount remains the same when it is moved, so its place is not compared. Its
 * id may belong to another mount by now, but no other mount has this device
 * while the daemon serves. */
static bool is_same(const struct mount_table_mount *m, const char *,
		    const void *context)
{
	const struct mount_table_mount *watched = context;

	return m->id == watched->id && strcmp(m->device, watched->device) == 0;
}

void mount_table_watch(struct mount_table_watch *watch, const char *place)
{
	watch->fd = proc_open(PROC_SELF, "mountinfo");
	if (watch->fd >= 0 &&
	    (!mount_table_at(place, &watch->mount) || !watch->mount.is_own)) {
		mount_table_unwatch(watch);
	}
}

void mount_table_watch_again(struct mount_table_watch *watch,
			     const struct mount_table_mount *mount)
{
	watch->mount = *mount;
	watch->fd = mount->is_own ? proc_open(PROC_SELF, "mountinfo") : -1;
}

bool mount_table_is_gone(const struct mount_table_watch *watch)
{
	struct mount_table_mount m;

	return watch->fd >= 0 &&
	       find(is_same, &watch->mount, &m) == STATUS_NOT_FOUND;
}

static bool is_of_device(const struct mount_table_mount *m, const char *,
			 const void *context)
{
	const struct mount_table_mount *watched = context;

	return strcmp(m->device, watched->device) == 0;
}

bool mount_table_is_unused(const struct mount_table_watch *watch)
{
	struct mount_table_mount m;

	return watch->fd >= 0 &&
	       find(is_of_device, &watch->mount, &m) == STATUS_NOT_FOUND;
}

void mount_table_unwatch(struct mount_table_watch *watch)
{
	descriptors_close_one(&watch->fd);
}
