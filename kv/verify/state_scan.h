/* SPDX-License-Identifier: Apache-2.0 */
/* state_scan.h - one node's work in a round: reads its whole state at a bounded
 * rate, with memory that does not grow with the state.
 *
 * Work is counted in bytes. Each key counts as some bytes more, and a look-up
 * as many more, so the rate also bounds the share of a processor. */
#ifndef KV_VERIFY_STATE_SCAN_H
#define KV_VERIFY_STATE_SCAN_H

#include <stdatomic.h>

#include "kv/apply/machine.h"
#include "kv/store/store.h"
#include "kv/verify/round_report.h"

struct state_scan {
	struct store *store;		  /* lent */
	const struct kv_machine *machine; /* lent */
	struct kv_reader *state;	  /* a view; lent */
	uint64_t work_per_s;
	/* The rate is bounded for the sake of writers. If this is not nullptr, the scan runs
	 * at full speed unless that index has lately risen above seen_index. */
	const _Atomic uint64_t *applied;
	uint64_t seen_index;
	/* Called every few milliseconds: wait for `ms`, which may be 0. If it
	 * returns false, the scan is canceled. */
	bool (*pause)(void *context, uint64_t work_done, uint64_t ms);
	void *context;

	/* The rest begins as all zeros. */
	uint64_t work_done;
	uint64_t paused_work; /* work_done at the last pause */
	uint64_t paused_ms;   /* the end of that */
	uint64_t quiet_ms;    /* when it may run at full speed again */
	int failure;	      /* the first; STATUS_ENDED: canceled */
	struct kv_reader paced;
};

/* Verify the checksums of the store, hash the view into `hash`, and have the
 * machine check it. Fill in the result, except for is_copy. Blocks. */
void state_scan_run(struct state_scan *s, struct state_hash *hash,
		    struct scan_result *result);

/* Have the machine name the subjects; names[i] is given empty. A subject of
 * kv's own records is named here. Blocks. */
void state_scan_name(struct state_scan *s, const uint64_t *subjects,
		     size_t count, struct buffer *names);

#endif
