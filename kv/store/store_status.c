/* SPDX-License-Identifier: Apache-2.0 */
/* store_status.c - finds out what an error of RocksDB means, from its text,
 * because the C interface gives nothing else. */
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "kv/store/store_internal.h"

enum { FORMAT_MAX = 255 };

/* The manifest has checksums, so an unknown value in it comes from a newer
 * version. The end of a table has none: a number far beyond all formats is
 * damage. */
static bool is_of_newer(const char *error)
{
	static const char format[] = "unsupported format_version: ";
	const char *at = strstr(error, format);

	if (at != nullptr) {
		return strtoul(at + sizeof format - 1, nullptr, 10) <=
		       FORMAT_MAX;
	}
	return strstr(error, "VersionEdit: unknown tag") != nullptr ||
	       strstr(error, "custom field not supported") != nullptr;
}

int rocks_status(const char *error)
{
	if (is_of_newer(error)) {
		return STATUS_VERSION;
	}
	if (strncmp(error, "Corruption", strlen("Corruption")) == 0) {
		return STATUS_CORRUPT;
	}
	if (strstr(error, "No space left on device") != nullptr) {
		return STATUS_NO_SPACE;
	}
	if (strstr(error, "Permission denied") != nullptr) {
		return STATUS_DENIED;
	}
	return strstr(error, "lock ") != nullptr ? STATUS_BUSY : STATUS_IO;
}

int rocks_status_of_read(const char *error)
{
	bool is_gone = strstr(error, "No such file or directory") != nullptr ||
		       strstr(error, "Input/output error") != nullptr;
	int status = rocks_status(error);

	return status == STATUS_IO && is_gone ? STATUS_CORRUPT : status;
}

/* RocksDB knows its directory as /proc/self/fd/N, which tells the user nothing. */
void rocks_shorten_paths(char *error)
{
	char *at = error;

	while ((at = strstr(at, rocks_directory)) != nullptr) {
		char *rest = at + strlen(rocks_directory);

		rest += strspn(rest, "0123456789");
		if (*rest == '/') {
			memmove(at, rest + 1, strlen(rest));
		} else {
			at = rest;
		}
	}
}

int rocks_failure(const char *what, char *error)
{
	int status = rocks_status(error);

	rocks_shorten_paths(error);
	/* It is tried again, and the caller reports it. */
	if (status == STATUS_NO_SPACE) {
		log_debug("state database: %s failed: %s", what, error);
	} else {
		log_error("state database: %s failed: %s", what, error);
	}
	rocksdb_free(error);
	return status;
}

int rocks_unreadable(const char *what, char *error)
{
	int status = rocks_status_of_read(error);

	(void)rocks_failure(what, error);
	return status;
}
