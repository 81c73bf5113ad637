/* SPDX-License-Identifier: Apache-2.0 */
/* fake_kv_faults.h - lets another process fail chosen steps of fake_kv.h.
 *
 * Both processes map the file that FAKE_KV_FAULTS names. The other side is
 * tests/posix/failed_calls.py. Without the variable, nothing fails. Any thread. */
#ifndef TESTS_LIB_FAKES_FAKE_KV_FAULTS_H
#define TESTS_LIB_FAKES_FAKE_KV_FAULTS_H

#include <stdatomic.h>

#include "kv/store/store.h"

/* The steps of one kind are numbered from 1. Those from `first` to `last` fail. */
struct fake_kv_fault {
	atomic_int count, first, last;
};

struct fake_kv_faults {
	struct fake_kv_fault barriers;	/* unless local; with STATUS_FULL */
	struct fake_kv_fault proposals; /* with STATUS_NO_SPACE */
	struct fake_kv_fault reads;	/* of the store; with STATUS_IO */
	atomic_int holds_proposals;	/* as fake_kv_hold_proposals() does */
	atomic_int held_count;
};

struct fake_kv_faults *fake_kv_faults(void);
/* Count a step, and return whether it fails. */
bool fake_kv_fault_hits(struct fake_kv_fault *f);

/* A view whose reads are steps. */
struct fake_kv_view {
	struct kv_view view;
	struct kv_reader *inner;
};
struct fake_kv_view fake_kv_view_of(struct kv_reader *inner);

#endif
