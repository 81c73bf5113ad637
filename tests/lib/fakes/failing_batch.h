/* SPDX-License-Identifier: Apache-2.0 */
/* failing_batch.h - forwards to a batch or a reader, but fails one read. */
#ifndef TESTS_LIB_FAKES_FAILING_BATCH_H
#define TESTS_LIB_FAKES_FAILING_BATCH_H

#include "kv/store/batch.h"

struct failing_batch {
	struct kv_batch batch;
	struct kv_reader *below;
	unsigned calls; /* gets and scans */
	unsigned nth;	/* only this call fails; initially 0, which is none */
	int status;	/* of that call; initially STATUS_IO */
};

/* below is lent as long as f->batch is used. */
void failing_batch_init(struct failing_batch *f, struct kv_batch *below);
/* After this, only f->batch.reader may be used. */
void failing_batch_init_reader(struct failing_batch *f,
			       struct kv_reader *below);

#endif
