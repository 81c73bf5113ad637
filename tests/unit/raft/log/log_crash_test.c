/* SPDX-License-Identifier: Apache-2.0 */
/* slow */
/* Promise: after any failed call, power cut or flipped bit, the log either
 * opens or names the damaged file. If it opens, it has every acknowledged save,
 * and at most the one in progress besides.
 *
 * A random history of saves, truncations, cuts, resets, preparations and
 * restarts is run repeatedly. In run n the fault strikes in the nth counted
 * disk call. The test ends when a run finishes before the fault. If the fault
 * is a full disk, the run continues after it. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/log/log_fixture.h"

enum { STEPS = 40, SEEDS = 12, NTH_MAX = 4000 };

enum fault { FAULT_POWER, FAULT_IO, FAULT_NO_SPACE };

struct run {
	struct log_fixture fixture;
	struct log_fixture_model acked;	 /* what must be there */
	struct log_fixture_model wanted; /* with the save in progress */
	raft_index base_max;		 /* a cut in progress */
	bool has_failed;
};

static raft_index draw_keep(const struct log_fixture_model *m, uint64_t *seed)
{
	raft_index least = m->commit > m->base ? m->commit : m->base;

	return log_fixture_draw(seed, 3) > 0
		       ? m->last
		       : least + log_fixture_draw(seed, m->last - least + 1);
}

/* A save that a correct Raft could ask for. */
static struct log_fixture_save draw_save(const struct log_fixture_model *m,
					 uint64_t *seed)
{
	struct log_fixture_save s = {.hard = m->hard,
				     .keep = draw_keep(m, seed)};
	raft_term least = s.keep > 0 ? m->entries[s.keep].term : 0;

	if (m->hard.term == 0 || log_fixture_draw(seed, 5) == 0) {
		s.hard.term += 1 + log_fixture_draw(seed, 2);
		s.hard.vote = log_fixture_draw(seed, 4);
	} else if (s.hard.vote == 0) {
		s.hard.vote = log_fixture_draw(seed, 2);
	}
	s.term = least + log_fixture_draw(seed, s.hard.term - least + 1);
	s.count = (size_t)log_fixture_draw(seed, 5);
	for (size_t i = 0; i < s.count; i++) {
		s.sizes[i] = (uint32_t)log_fixture_draw(
			seed, log_fixture_draw(seed, 2) == 0 ? 60 : 2200);
	}
	s.commit = m->commit +
		   log_fixture_draw(seed, s.keep + s.count - m->commit + 1);
	return s;
}

static int step_save(struct run *r, uint64_t *seed)
{
	struct log_fixture_save s = draw_save(&r->acked, seed);
	int rc;

	r->wanted = r->acked;
	log_fixture_apply(&r->wanted, &s);
	rc = log_fixture_write(&r->fixture, &s, &r->wanted);
	if (rc == 0) {
		r->acked = r->wanted;
	}
	return rc;
}

static int step_cut(struct run *r, uint64_t *seed)
{
	struct log_state state;
	int rc;

	r->base_max = log_fixture_draw(seed, r->acked.commit + 1);
	rc = log_compact(r->fixture.log, r->base_max);
	if (rc == 0) {
		log_state(r->fixture.log, &state);
		assert_true(state.base.index >= r->acked.base);
		assert_true(state.base.index <= r->base_max ||
			    state.base.index == r->acked.base);
		r->acked.base = r->wanted.base = state.base.index;
		r->base_max = 0;
	}
	return rc;
}

/* Reset the log to a position after the commit index, as a snapshot does. */
static int step_reset(struct run *r, uint64_t *seed)
{
	const struct log_fixture_model *m = &r->acked;
	raft_index end = m->last + log_fixture_draw(seed, 20);
	struct raft_pos pos = {
		.index =
			m->commit + log_fixture_draw(seed, end - m->commit + 1),
		.term = log_fixture_draw(seed, m->hard.term + 1),
	};
	int rc;

	r->wanted = r->acked;
	log_fixture_reset(&r->wanted, pos);
	rc = log_reset(r->fixture.log, pos);
	if (rc == 0) {
		r->acked = r->wanted;
	}
	return rc;
}

/* Assert that the log has all acknowledged saves and nothing unrequested. */
static void then_the_log_holds(struct run *r)
{
	const char *acked =
		log_fixture_differs(r->fixture.log, &r->acked, r->base_max);
	const char *wanted =
		log_fixture_differs(r->fixture.log, &r->wanted, r->base_max);
	struct log_state state;

	if (acked != nullptr && wanted != nullptr) {
		print_message("differs from what was acknowledged: %s, and "
			      "from what was in progress: %s; %s\n",
			      acked, wanted, log_fixture_problem(&r->fixture));
	}
	assert_true(acked == nullptr || wanted == nullptr);
	if (acked != nullptr) {
		r->acked = r->wanted;
	}
	log_state(r->fixture.log, &state);
	r->acked.base = state.base.index;
	r->acked.commit = state.commit;
	r->wanted = r->acked;
	r->base_max = 0;
}

/* Restart the process before the power cut. Whatever this start finds must also
 * be there after the power cut. */
static void restart(struct run *r)
{
	faultdisk_restart(r->fixture.disk);
	assert_int_equal(log_fixture_open(&r->fixture), 0);
	then_the_log_holds(r);
	log_fixture_close(&r->fixture);
}

/* Open the log. The power may fail several more times meanwhile. */
static void reopen(struct run *r, uint64_t *seed)
{
	unsigned times = 0;

	log_fixture_close(&r->fixture);
	if (log_fixture_draw(seed, 3) == 0) {
		restart(r);
	}
	while (times++ < 4) {
		faultdisk_crash(r->fixture.disk,
				log_fixture_draw(seed, UINT64_MAX));
		faultdisk_cut_power(
			r->fixture.disk,
			times < 4 ? 1 + (unsigned)log_fixture_draw(seed, 5)
				  : 0);
		if (log_fixture_open(&r->fixture) == 0) {
			break;
		}
		assert_true(faultdisk_is_dark(r->fixture.disk));
	}
	assert_non_null(r->fixture.log);
	faultdisk_cut_power(r->fixture.disk, 0);
	then_the_log_holds(r);
}

static int step(struct run *r, uint64_t *seed)
{
	int rc;

	switch (log_fixture_draw(seed, 11)) {
	case 0:
		return step_cut(r, seed);
	case 1:
		rc = log_prepare(r->fixture.log);
		/* A failure is harmless here unless the power is off. */
		return faultdisk_is_dark(r->fixture.disk) ? rc : 0;
	case 2:
		log_fixture_close(&r->fixture);
		rc = log_fixture_open(&r->fixture);
		if (rc == 0) {
			then_the_log_holds(r);
		}
		return rc;
	case 3:
		return step_reset(r, seed);
	default:
		return step_save(r, seed);
	}
}

/* The disk has space again, so the log continues from the acknowledged saves.
 * It is reopened only if the fault struck during a restart. */
static int go_on(struct run *r)
{
	if (r->fixture.log == nullptr) {
		assert_int_equal(log_fixture_open(&r->fixture), 0);
		then_the_log_holds(r);
	}
	assert_null(
		log_fixture_differs(r->fixture.log, &r->acked, r->base_max));
	return 0;
}

/* Return whether the fault struck. */
static bool run_with_fault(uint64_t seed, enum fault fault, unsigned nth)
{
	struct run *r = mem_zalloc(sizeof *r);
	unsigned before;
	bool struck;
	int rc;

	log_fixture_init(&r->fixture);
	if (fault == FAULT_POWER) {
		faultdisk_cut_power(r->fixture.disk, nth);
	} else {
		faultdisk_fail(r->fixture.disk, nth,
			       fault == FAULT_IO ? STATUS_IO : STATUS_NO_SPACE);
	}
	rc = log_fixture_open(&r->fixture);
	for (int i = 0; rc == 0 && i < STEPS; i++) {
		rc = step(r, &seed);
		if (rc == STATUS_NO_SPACE) {
			rc = go_on(r);
		}
	}
	before = faultdisk_calls(r->fixture.disk);
	struck = before >= nth;
	if (!struck) {
		assert_int_equal(rc, 0);
	}

	reopen(r, &seed);
	for (int i = 0; i < 8; i++) {
		assert_int_equal(step(r, &seed), 0);
	}
	reopen(r, &seed);
	log_fixture_deinit(&r->fixture);
	mem_free(r);
	return struck;
}

static void run_all(enum fault fault)
{
	for (uint64_t seed = 1; seed <= SEEDS; seed++) {
		unsigned nth = 1;

		while (run_with_fault(seed * 1000003, fault, nth)) {
			nth++;
			assert_true(nth < NTH_MAX);
		}
		assert_true(nth > 50); /* the history is not trivial */
	}
}

TEST(nothing_acknowledged_is_lost_wherever_the_power_goes)
{
	run_all(FAULT_POWER);
}

TEST(nothing_acknowledged_is_lost_whichever_call_fails)
{
	run_all(FAULT_IO);
}

TEST(nothing_acknowledged_is_lost_when_space_runs_out)
{
	run_all(FAULT_NO_SPACE);
}

/* --- Corruption ----------------------------------------------------------- */

/* Build an acknowledged log with several segments, truncations and a cut. */
static void GIVEN_HISTORY(struct run *r)
{
	uint64_t seed = 77;

	log_fixture_init(&r->fixture);
	assert_int_equal(log_fixture_open(&r->fixture), 0);
	for (int i = 0; i < 24; i++) {
		assert_int_equal(step_save(r, &seed), 0);
	}
	log_fixture_close(&r->fixture);
}

/* Open a corrupted copy. The log must name the file or hold everything. */
static bool is_harmless_or_named(struct run *r, struct log_fixture *k,
				 const char *name, uint64_t at)
{
	int rc = log_fixture_open(k);
	bool is_fine =
		rc == 0 ? log_fixture_differs(k->log, &r->acked, 0) == nullptr
			: rc == STATUS_CORRUPT && strstr(log_fixture_problem(k),
							 name) != nullptr;

	if (!is_fine) {
		print_message("%s at %llu: %d %s\n", name,
			      (unsigned long long)at, rc,
			      log_fixture_problem(k));
	}
	log_fixture_deinit(k);
	return is_fine;
}

static bool flip_is_harmless_or_named(struct run *r, const char *name,
				      uint64_t at, uint8_t mask)
{
	struct log_fixture k = {.disk = faultdisk_copy(r->fixture.disk)};

	faultdisk_flip(k.disk, name, at, mask);
	return is_harmless_or_named(r, &k, name, at);
}

/* Write up to 600 bytes of garbage. It has no zeros, because those would look
 * like a power cut. */
static bool garbage_is_harmless_or_named(struct run *r, const char *name,
					 uint64_t seed)
{
	struct log_fixture k = {.disk = faultdisk_copy(r->fixture.disk)};
	uint8_t garbage[600];
	size_t size = 2 + (size_t)log_fixture_draw(&seed, sizeof garbage - 1);
	uint64_t at = log_fixture_draw(&seed, LOG_FIXTURE_SEGMENT_BYTES - size);

	for (size_t i = 0; i < size; i++) {
		garbage[i] = (uint8_t)(1 + log_fixture_draw(&seed, 255));
	}
	faultdisk_overwrite(k.disk, name, at, garbage, size);
	return is_harmless_or_named(r, &k, name, at);
}

TEST(any_flipped_bit_is_harmless_or_named)
{
	struct run *r = mem_zalloc(sizeof *r);
	char name[32];
	unsigned segments = 0;

	GIVEN_HISTORY(r);

	for (unsigned number = 1; number < 16; number++) {
		(void)snprintf(name, sizeof name, "log-%016x", number);
		if (!faultdisk_has(r->fixture.disk, name)) {
			continue;
		}
		segments++;
		for (unsigned at = 0; at < LOG_FIXTURE_SEGMENT_BYTES; at += 5) {
			assert_true(flip_is_harmless_or_named(
				r, name, at, (uint8_t)(1u << at % 8)));
		}
	}

	assert_true(segments >= 3);
	log_fixture_deinit(&r->fixture);
	mem_free(r);
}

TEST(garbage_anywhere_is_harmless_or_named)
{
	struct run *r = mem_zalloc(sizeof *r);
	char name[32];

	GIVEN_HISTORY(r);

	for (unsigned number = 1; number < 16; number++) {
		(void)snprintf(name, sizeof name, "log-%016x", number);
		if (!faultdisk_has(r->fixture.disk, name)) {
			continue;
		}
		for (unsigned seed = 0; seed < 1000; seed++) {
			assert_true(garbage_is_harmless_or_named(
				r, name, seed * 31 + number));
		}
	}

	log_fixture_deinit(&r->fixture);
	mem_free(r);
}

/* The log is corrupted while it is open. A read must detect that. */
TEST(a_corrupt_entry_is_reported_when_read)
{
	struct log_fixture_model *m = mem_zalloc(sizeof *m);
	struct log_fixture k;
	struct entry *e;

	log_fixture_init(&k);
	assert_int_equal(log_fixture_open(&k), 0);
	log_fixture_append(&k, m, 1, 0, 2, 100);
	faultdisk_flip(k.disk, "log-0000000000000001", 4096 + 200, 1);

	assert_int_equal(log_read(k.log, 1, &e), STATUS_CORRUPT);
	assert_int_equal(log_read(k.log, 2, &e), 0);
	entry_unref(e);
	log_fixture_deinit(&k);
	mem_free(m);
}

/* Like the read of faultdisk, but it fails after the first block of a file. */
static int read_first_block(struct disk_file *, uint64_t at, void *,
			    size_t size)
{
	errno = EIO;
	return at + size > 4096 ? STATUS_IO : STATUS_SHORT;
}

/* An unreadable sector counts as damage, not as a transient error. */
TEST(a_sector_that_does_not_read_is_named)
{
	struct log_fixture_model *m = mem_zalloc(sizeof *m);
	struct disk broken;
	struct disk_ops ops;
	struct log_config config;
	struct buffer problem = {};
	struct log_fixture k;
	struct log *log;

	log_fixture_init(&k);
	assert_int_equal(log_fixture_open(&k), 0);
	log_fixture_append(&k, m, 1, 0, 2, 100);
	log_close(k.log);
	k.log = nullptr;
	ops = *faultdisk_disk(k.disk)->ops;
	ops.read = read_first_block;
	broken = *faultdisk_disk(k.disk);
	faultdisk_disk(k.disk)->ops = &ops;
	config = (struct log_config){
		.disk = faultdisk_disk(k.disk),
		.segment_bytes = LOG_FIXTURE_SEGMENT_BYTES,
	};

	assert_int_equal(log_open(&config, &log, &problem), STATUS_CORRUPT);
	assert_string_equal(buffer_text(&problem),
			    "log-0000000000000001: damaged at offset 0: "
			    "Input/output error");
	faultdisk_disk(k.disk)->ops = broken.ops;
	buffer_deinit(&problem);
	log_fixture_deinit(&k);
	mem_free(m);
}
