/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/volumes/known_names.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"
#include "fs/volumes/request.h"

bool known_names_has(int directory, const char *name)
{
	return faccessat(directory, name, F_OK, 0) == 0;
}

static int change(int directory, const char *name, bool exists)
{
	int rc = exists ? mknodat(directory, name, S_IFREG | 0600, 0)
			: unlinkat(directory, name, 0);

	return rc == 0 || errno == (exists ? EEXIST : ENOENT) ? 0 : -errno;
}

static void finish(int directory, int rc)
{
	if (fsync(directory) != 0 && rc == 0) {
		rc = -errno;
	}
	if (rc != 0) {
		log_error("cannot record the names of the volumes in the state "
			  "directory: %s",
			  strerror(-rc));
	}
}

void known_names_set(int directory, const char *name, bool exists)
{
	if (known_names_has(directory, name) != exists) {
		finish(directory, change(directory, name, exists));
	}
}

void known_names_replace(int directory, const struct listing *volumes)
{
	struct listing known;
	int rc = listing_read(&known, directory, LISTING_ALL);
	bool has_changed = false;

	for (size_t i = 0; i < known.count && rc == 0; i++) {
		if (!listing_has(volumes, known.names[i])) {
			rc = change(directory, known.names[i], false);
			has_changed = true;
		}
	}
	for (size_t i = 0; i < volumes->count && rc == 0; i++) {
		const char *name = volumes->names[i];

		if (volume_name_is_valid(name) && !listing_has(&known, name)) {
			rc = change(directory, name, true);
			has_changed = true;
		}
	}
	if (has_changed || rc != 0) {
		finish(directory, rc);
	}
	listing_deinit(&known);
}
