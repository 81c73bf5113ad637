/* SPDX-License-Identifier: Apache-2.0 */
/* counting_reader.h - a reader that counts what is read through it, so that a
 * test can assert a cost without a clock. */
#ifndef TESTS_LIB_FAKES_COUNTING_READER_H
#define TESTS_LIB_FAKES_COUNTING_READER_H

#include "kv/store/batch.h"

struct counting_reader {
	struct kv_reader reader;
	struct kv_reader *below;
	uint64_t read_count; /* gets, scans, and keys that scans have visited */
};

/* Return &c->reader. below is lent as long as that is used. */
struct kv_reader *counting_reader_init(struct counting_reader *c,
				       struct kv_reader *below);

#endif
