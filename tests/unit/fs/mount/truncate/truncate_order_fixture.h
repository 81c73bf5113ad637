/* SPDX-License-Identifier: Apache-2.0 */
/* truncate_order_fixture.h - kv and the mount, as far as truncate_order.h knows
 * them. The time is always 1000 ms, and proposals wait until the test answers
 * them. */
#ifndef TESTS_UNIT_FS_MOUNT_TRUNCATE_TRUNCATE_ORDER_FIXTURE_H
#define TESTS_UNIT_FS_MOUNT_TRUNCATE_TRUNCATE_ORDER_FIXTURE_H

#include "fs/mount/truncate/truncate_order.h"

enum { PROPOSALS_MAX = 32, NOT_PASSED = -1 };
enum { SEEN_VERSION = 40, SEEN_SIZE = 5 }; /* by each open with O_TRUNC */

struct proposal {
	struct kv_saved_result *saved_result;
	kv_done done;
	void *context;
	struct fs_op op;
};

extern struct proposal proposed[PROPOSALS_MAX];
extern size_t proposed_count;
extern int outstanding;	   /* calls of mount_busy() without mount_done() */
extern uint64_t file_size; /* in the state */
extern size_t loss_count;  /* that `health` would report */

void GIVEN_MOUNT(struct mount *m);
/* Return a handle that was opened with O_TRUNC. */
struct handle *GIVEN_TRUNCATING(struct mount *m, uint64_t ino);

/* r->error is NOT_PASSED until the stage has ended. */
void enter(struct request *r, struct mount *m, struct handle *handle,
	   uint64_t ino, enum truncate_order_way way);
/* The nth proposal (from 0) is applied, or ends with this status. */
void answer(size_t nth, int status);
/* The tree refuses it with this errno. */
void refuse(size_t nth, int error);
/* The pause before the next attempt of a truncation is over. */
void WHEN_REPEATED(void);

#endif
