/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: after any fault during an update, the identity file is the old one
 * or the new one. A damaged file is reported by name. */
#include <fcntl.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "raft/membership/identity.h"
#include "tests/lib/fakes/faultdisk.h"
#include "tests/lib/unit.h"

static void GIVEN_FOUNDED(struct identity *id)
{
	struct wire_config f = {
		.level = LEVEL_FIRST,
		.count = 2,
		.members = {{.name = "n1", .id = 0, .address = "a:1"},
			    {.name = "n2", .id = 77, .address = "b:2"}},
	};
	struct buffer record = {};

	memset(f.cluster, 5, sizeof f.cluster);
	f.members[0].id = id->self;
	wire_encode_config(&record, &f);
	identity_found(id, buffer_bytes(&record), &f);
	buffer_deinit(&record);
}

TEST(identity_comes_back_as_it_was_saved)
{
	struct faultdisk *f = faultdisk_new();
	struct buffer problem = {};
	struct identity id, back;

	identity_make(&id, "n1");
	id.boot = 9;
	GIVEN_FOUNDED(&id);
	id.log_begun = true;
	assert_int_equal(identity_save(faultdisk_disk(f), &id, &problem), 0);

	assert_int_equal(identity_load(faultdisk_disk(f), LEVEL_NEWEST, &back,
				       &problem),
			 0);

	assert_string_equal(back.name, "n1");
	assert_int_equal(back.self, id.self);
	assert_int_equal(back.boot, 9);
	assert_true(back.log_begun && back.founded);
	assert_int_equal(back.record_size, id.record_size);
	assert_memory_equal(back.record, id.record, id.record_size);
	faultdisk_free(f);
	buffer_deinit(&problem);
}

TEST(a_joined_node_keeps_the_configuration_it_joined_with)
{
	static struct wire_config config;
	struct faultdisk *f = faultdisk_new();
	struct buffer problem = {}, record = {};
	struct identity id, back;

	config = (struct wire_config){.level = LEVEL_FIRST,
				      .count = LIMIT_PEERS};
	memset(config.cluster, 5, sizeof config.cluster);
	for (size_t i = 0; i < config.count; i++) {
		struct wire_member *m = &config.members[i];

		memset(m->name, 'x', sizeof m->name - 1);
		m->name[0] = (char)('A' + i / 8);
		m->name[1] = (char)('A' + i % 8);
		memset(m->address, 'h', sizeof m->address - 3);
		memcpy(m->address + sizeof m->address - 3, ":1", 2);
		m->id = i;
		m->standing = i == 0   ? WIRE_INVITED
			      : i == 1 ? WIRE_VOTER
				       : WIRE_LEARNER;
	}
	identity_make(&id, "n1");
	id.boot = 1;
	wire_encode_config(&record, &config);
	identity_join(&id, buffer_bytes(&record), &config);
	assert_int_equal(identity_save(faultdisk_disk(f), &id, &problem), 0);

	assert_int_equal(identity_load(faultdisk_disk(f), LEVEL_NEWEST, &back,
				       &problem),
			 0);

	assert_true(back.founded && back.joined && back.log_begun);
	assert_memory_equal(&back.founding, &config, sizeof config);
	faultdisk_free(f);
	buffer_deinit(&record);
	buffer_deinit(&problem);
}

/* Before the second start, the disk is restored from an image of the first. */
TEST(a_start_has_a_number_that_no_other_had)
{
	struct identity id, image;
	uint64_t first, second;

	identity_make(&id, "n1");
	identity_start(&id, 5000);
	first = id.boot;
	image = id;
	identity_start(&id, 5000);
	second = id.boot;
	assert_true(first > 0 && second > first);
	identity_start(&image, 6000);
	assert_true(image.boot > second);
}

TEST(an_empty_directory_has_none)
{
	struct faultdisk *f = faultdisk_new();
	struct buffer problem = {};
	struct identity id;

	assert_int_equal(identity_load(faultdisk_disk(f), LEVEL_NEWEST, &id,
				       &problem),
			 STATUS_NOT_FOUND);
	assert_int_equal(problem.size, 0);
	faultdisk_free(f);
}

TEST(incarnations_differ)
{
	struct identity a, b;

	identity_make(&a, "n1");
	identity_make(&b, "n1");

	assert_true(a.self != 0 && b.self != 0 && a.self != b.self);
}

/* Save boot 2 over boot 1, with a power cut in the nth disk call. Return
 * whether that call was reached. */
static bool crash_in(unsigned nth, uint64_t seed)
{
	struct faultdisk *f = faultdisk_new();
	struct disk *disk = faultdisk_disk(f);
	struct buffer problem = {};
	struct identity id, back;
	bool dark;

	identity_make(&id, "n1");
	id.boot = 1;
	assert_int_equal(identity_save(disk, &id, &problem), 0);
	id.boot = 2;
	faultdisk_cut_power(f, nth);
	dark = identity_save(disk, &id, &problem) != 0;
	faultdisk_crash(f, seed);

	assert_int_equal(identity_load(disk, LEVEL_NEWEST, &back, &problem), 0);
	assert_int_equal(back.self, id.self);
	assert_true(back.boot == 2 || (dark && back.boot == 1));

	/* Another save succeeds, whatever the crash left behind. */
	back.boot = 3;
	assert_int_equal(identity_save(disk, &back, &problem), 0);
	faultdisk_free(f);
	buffer_deinit(&problem);
	return dark;
}

TEST(a_power_cut_at_any_step_leaves_the_old_or_the_new)
{
	unsigned nth = 1;

	while (crash_in(nth, 0)) {
		for (uint64_t seed = 1; seed < 40; seed++) {
			(void)crash_in(nth, seed);
		}
		nth++;
	}
	assert_true(nth >
		    5); /* create, write, sync, rename, sync the directory */
}

/* Save boot 2 over boot 1, failing the nth disk call. Return whether it
 * failed. */
static bool fail_in(unsigned nth)
{
	struct faultdisk *f = faultdisk_new();
	struct disk *disk = faultdisk_disk(f);
	struct buffer problem = {};
	struct identity id, back;
	int rc;

	identity_make(&id, "n1");
	id.boot = 1;
	assert_int_equal(identity_save(disk, &id, &problem), 0);
	id.boot = 2;
	faultdisk_fail(f, nth, STATUS_NO_SPACE);
	rc = identity_save(disk, &id, &problem);
	faultdisk_fail(f, 0, 0);

	assert_true(rc == 0 || rc == STATUS_NO_SPACE);
	assert_int_equal(rc != 0, problem.size > 0);
	assert_int_equal(identity_load(disk, LEVEL_NEWEST, &back, &problem), 0);
	assert_true(back.boot == 2 || (rc != 0 && back.boot == 1));
	assert_int_equal(identity_save(disk, &id, &problem), 0);
	faultdisk_free(f);
	buffer_deinit(&problem);
	return rc != 0;
}

TEST(a_failed_step_is_reported_and_leaves_the_old_or_the_new)
{
	unsigned failed = 0;

	for (unsigned nth = 1; nth <= 10; nth++) {
		failed += fail_in(nth);
	}
	/* create, write, sync, rename, sync of the directory */
	assert_int_equal(failed, 5);
}

TEST(a_flipped_bit_anywhere_is_named_damage)
{
	struct faultdisk *f = faultdisk_new();
	struct disk *disk = faultdisk_disk(f);
	struct buffer problem = {};
	struct identity id;

	identity_make(&id, "n1");
	id.boot = 1;
	assert_int_equal(identity_save(disk, &id, &problem), 0);

	for (uint64_t at = 0; at < 31; at++) {
		faultdisk_flip(f, "identity", at, 0x10);
		buffer_reset(&problem);
		assert_int_equal(identity_load(disk, LEVEL_NEWEST, &id,
					       &problem),
				 STATUS_CORRUPT);
		assert_non_null(strstr(buffer_text(&problem), "identity"));
		faultdisk_flip(f, "identity", at, 0x10);
	}
	assert_int_equal(identity_load(disk, LEVEL_NEWEST, &id, &problem), 0);
	faultdisk_free(f);
	buffer_deinit(&problem);
}

TEST(a_shortened_file_is_damage)
{
	struct faultdisk *f = faultdisk_new();
	struct buffer problem = {};
	struct identity id;

	identity_make(&id, "n1");
	id.boot = 1;
	assert_int_equal(identity_save(faultdisk_disk(f), &id, &problem), 0);

	faultdisk_resize(f, "identity", 17);

	assert_int_equal(identity_load(faultdisk_disk(f), LEVEL_NEWEST, &id,
				       &problem),
			 STATUS_CORRUPT);
	faultdisk_free(f);
	buffer_deinit(&problem);
}

TEST(a_directory_is_locked_once)
{
	char directory[] = "/tmp/raftfs-lock-XXXXXX";
	struct buffer problem = {};
	char *path;
	int first, second;

	assert_non_null(mkdtemp(directory));
	assert_int_equal(identity_lock(directory, &first, &problem), 0);
	assert_int_equal(identity_lock(directory, &second, &problem),
			 STATUS_BUSY);
	close(first);
	assert_int_equal(identity_lock(directory, &second, &problem), 0);
	close(second);
	path = mem_printf("%s/lock", directory);
	assert_int_equal(unlink(path), 0);
	assert_int_equal(rmdir(directory), 0);
	mem_free(path);
	buffer_deinit(&problem);
}

/* None of this may look like a missing identity, which would be made anew. */
TEST(an_identity_of_any_other_size_is_damaged)
{
	struct faultdisk *f = faultdisk_new();
	struct disk *disk = faultdisk_disk(f);
	struct buffer problem = {};
	struct identity id;
	size_t size;

	identity_make(&id, "n1");
	id.boot = 1;
	GIVEN_FOUNDED(&id);
	id.level = LEVEL_NEWEST;
	assert_int_equal(identity_save(disk, &id, &problem), 0);
	size = faultdisk_written(f).cached;

	faultdisk_resize(f, "identity", 1 << 20);
	assert_int_equal(identity_load(disk, LEVEL_NEWEST, &id, &problem),
			 STATUS_CORRUPT);
	while (size > 0) {
		faultdisk_resize(f, "identity", --size);
		assert_int_equal(identity_load(disk, LEVEL_NEWEST, &id,
					       &problem),
				 STATUS_CORRUPT);
	}
	faultdisk_free(f);
	buffer_deinit(&problem);
}
