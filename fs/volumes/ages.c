/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/volumes/ages.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"
#include "base/os/descriptors.h"

static void add_step(int directory, const char *name)
{
	int fd = openat(directory, name,
			O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);

	if (fd < 0 || write(fd, ".", 1) != 1) {
		log_warn("cannot record the age of a removed volume in the "
			 "state "
			 "directory: %s; it stays longer",
			 strerror(errno));
	}
	descriptors_close_one(&fd);
}

static void forget_others(int directory, const struct listing *names)
{
	struct listing known;
	int rc = listing_read(&known, directory, LISTING_ALL);

	for (size_t i = 0; i < known.count && rc == 0; i++) {
		if (!listing_has(names, known.names[i])) {
			(void)unlinkat(directory, known.names[i], 0);
		}
	}
	listing_deinit(&known);
}

void ages_count(struct ages *a, const struct listing *names, uint64_t now_ms)
{
	if (now_ms - a->counted_ms < AGES_STEP_MS) {
		return;
	}
	a->counted_ms = now_ms;
	forget_others(a->directory, names);
	for (size_t i = 0; i < names->count; i++) {
		add_step(a->directory, names->names[i]);
	}
}

/* The first step may have been counted just after the removal. */
bool ages_is_a_day_old(const struct ages *a, const char *name)
{
	struct stat st;

	return fstatat(a->directory, name, &st, 0) == 0 &&
	       st.st_size > AGES_DAY_MS / AGES_STEP_MS;
}
