/* SPDX-License-Identifier: Apache-2.0 */
/* log_fixture.h - a log on a faultdisk, and a simple model of what it must
 * hold.
 *
 * The payload of each entry is derived from a unique number, its salt. So the
 * model is small, and a mix-up of entries is noticed. Only one thread may use
 * the fixture. */
#ifndef TESTS_UNIT_RAFT_LOG_LOG_FIXTURE_H
#define TESTS_UNIT_RAFT_LOG_LOG_FIXTURE_H

#include "raft/log/log.h"
#include "tests/lib/fakes/faultdisk.h"

enum {
	LOG_FIXTURE_SEGMENT_BYTES = 16384,
	LOG_FIXTURE_INDEX_MAX = 2048,
	LOG_FIXTURE_SAVE_MAX = 8, /* entries of one save */
};

struct log_fixture_entry {
	raft_term term;
	uint64_t salt; /* also its time; every third payload is all zero */
	uint32_t size;
};

/* The model can be copied by assignment. It also keeps the terms of the entries
 * up to the base. */
struct log_fixture_model {
	struct raft_hard hard;
	raft_index commit;
	raft_index base;
	raft_index last;
	uint64_t salt; /* of the entry made last */
	struct log_fixture_entry entries[LOG_FIXTURE_INDEX_MAX];
};

struct log_fixture_save {
	struct raft_hard hard;
	raft_index keep;
	raft_index commit;
	size_t count;
	raft_term term; /* of the entries */
	uint32_t sizes[LOG_FIXTURE_SAVE_MAX];
};

struct log_fixture {
	struct faultdisk *disk;
	struct log *log;
	struct buffer problem; /* of the last open */
};

void log_fixture_init(struct log_fixture *k); /* an empty disk, no log yet */
void log_fixture_deinit(struct log_fixture *k);
[[nodiscard]] int log_fixture_open(struct log_fixture *k);
void log_fixture_close(struct log_fixture *k);
const char *log_fixture_problem(struct log_fixture *k);

/* Update the model for the save s. */
void log_fixture_apply(struct log_fixture_model *m,
		       const struct log_fixture_save *s);
/* Update the model for a reset to pos. */
void log_fixture_reset(struct log_fixture_model *m, struct raft_pos pos);
/* Save s to the log. m is the model after that save. */
[[nodiscard]] int log_fixture_write(struct log_fixture *k,
				    const struct log_fixture_save *s,
				    const struct log_fixture_model *m);
/* Append entries of one term and size after keep, to the model and to the log.
 * The save must succeed. */
void log_fixture_append(struct log_fixture *k, struct log_fixture_model *m,
			raft_term term, raft_index keep, size_t count,
			uint32_t size);
/* Return the model's entry at index. The caller owns it. */
struct entry *log_fixture_entry(const struct log_fixture_model *m,
				raft_index index);

/* Return nullptr if the log equals m byte for byte, or else a description of the
 * difference. The log's base may be anywhere from that of m up to base_max. */
const char *log_fixture_differs(struct log *log,
				const struct log_fixture_model *m,
				raft_index base_max);

/* The next number of a seeded sequence, below bound. */
uint64_t log_fixture_draw(uint64_t *seed, uint64_t bound);

#endif
