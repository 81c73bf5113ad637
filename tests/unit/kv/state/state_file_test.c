/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the file `state` is read back as it was saved. A damaged file is
 * distinguished from one that a newer raftfs wrote. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/directory.h"
#include "base/frame.h"
#include "kv/state/state_file.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/node/later_frame.h"

static const struct state_file saved = {
	.directory = 3, .index = 1000, .term = 7, .installed = true};

struct data {
	char path[64];
	int directory;
};

static int setup(void **state)
{
	struct data *d = calloc(1, sizeof *d);

	strcpy(d->path, "/tmp/test_kv_state_file.XXXXXX");
	assert_non_null(mkdtemp(d->path));
	d->directory = open(d->path, O_RDONLY | O_DIRECTORY);
	assert_true(d->directory >= 0);
	*state = d;
	return 0;
}

static int teardown(void **state)
{
	struct data *d = *state;

	close(d->directory);
	assert_int_equal(directory_remove(d->path), 0);
	free(d);
	return 0;
}

static void GIVEN_FILE(const struct data *d, struct bytes content)
{
	int fd = openat(d->directory, "state", O_WRONLY | O_CREAT | O_TRUNC,
			0600);

	assert_true(fd >= 0);
	assert_int_equal(write(fd, content.data, content.size), content.size);
	close(fd);
}

static size_t GIVEN_SAVED(const struct data *d, uint8_t bytes[256])
{
	struct buffer problem = {};
	ssize_t size;
	int fd;

	assert_int_equal(
		state_file_save(d->directory, d->path, &saved, &problem), 0);
	fd = openat(d->directory, "state", O_RDONLY);
	size = read(fd, bytes, 256);
	close(fd);
	assert_in_range(size, 1, 255);
	return (size_t)size;
}

static void assert_load(const struct data *d, int expected, const char *says)
{
	struct state_file m;
	struct buffer problem = {};

	assert_int_equal(state_file_load(d->directory, d->path, &m, &problem),
			 expected);
	assert_non_null(strstr(buffer_text(&problem), says));
	buffer_deinit(&problem);
}

#define MARKER_TEST(name) TEST_WITH(name, setup, teardown)

MARKER_TEST(the_state_file_round_trips)
{
	const struct data *d = *state;
	struct state_file m;
	struct buffer problem = {};
	uint8_t bytes[256];

	assert_load(d, STATUS_NOT_FOUND, "");
	(void)GIVEN_SAVED(d, bytes);

	assert_int_equal(state_file_load(d->directory, d->path, &m, &problem),
			 0);
	assert_int_equal(m.directory, saved.directory);
	assert_int_equal(m.index, saved.index);
	assert_int_equal(m.term, saved.term);
	assert_int_equal(m.installed, saved.installed);
}

MARKER_TEST(any_damage_is_reported_as_corruption)
{
	static const uint8_t fills[] = {0, 2, 'x', 0xff};
	const struct data *d = *state;
	uint8_t bytes[256];
	size_t size = GIVEN_SAVED(d, bytes);

	for (size_t i = 0; i < 8 * size; i++) {
		bytes[i / 8] ^= (uint8_t)(1 << i % 8);
		GIVEN_FILE(d, bytes_of(bytes, size));
		assert_load(d, STATUS_CORRUPT, "state is damaged");
		bytes[i / 8] ^= (uint8_t)(1 << i % 8);
	}
	GIVEN_FILE(d, bytes_of(bytes, size - 1));
	assert_load(d, STATUS_CORRUPT, "state is damaged");
	GIVEN_FILE(d, bytes_of(bytes, 0));
	assert_load(d, STATUS_CORRUPT, "state is damaged");
	for (size_t i = 0; i < COUNT_OF(fills); i++) {
		memset(bytes, fills[i], sizeof bytes);
		GIVEN_FILE(d, bytes_of(bytes, sizeof bytes));
		assert_load(d, STATUS_CORRUPT, "state is damaged");
	}
}

/* If this counted as damage, the node would begin a repair or fail to start. */
MARKER_TEST(a_newer_file_is_reported_as_newer)
{
	const struct data *d = *state;
	struct buffer file = {};
	size_t start = frame_begin(&file);

	memset(buffer_reserve(&file, 300), 0, 300); /* and a long one */
	buffer_grow(&file, 300);
	frame_seal(&file, start, 2, 0);
	GIVEN_FILE(d, buffer_bytes(&file));
	assert_load(d, STATUS_VERSION, "newer raftfs");

	buffer_reset(&file);
	later_frame(&file, 0);
	GIVEN_FILE(d, buffer_bytes(&file));
	assert_load(
		d, STATUS_VERSION,
		": install the newer release on this node and start it again");
	buffer_deinit(&file);
}
