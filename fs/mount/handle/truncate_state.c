/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/handle/truncate_state.h"

#include "base/check.h"

void truncate_state_open(struct truncation *t)
{
	CHECK(t->state == TRUNC_NONE);
	t->state = TRUNC_PENDING;
}

bool truncate_state_is_busy(const struct truncation *t)
{
	return t->state == TRUNC_SENDING || t->state == TRUNC_CARRIED ||
	       t->state == TRUNC_SERVED;
}

bool truncate_state_is_undecided(const struct truncation *t)
{
	return t->state == TRUNC_PENDING || truncate_state_is_busy(t);
}

bool truncate_state_carry(struct truncation *t)
{
	CHECK(!truncate_state_is_busy(
		t)); /* only one entry may have it (TS1) */
	CHECK(t->state != TRUNC_FAILED);
	if (t->state == TRUNC_NONE) {
		return false;
	}
	t->state = TRUNC_CARRIED;
	return true;
}

void truncate_state_insist(struct truncation *t)
{
	CHECK(t->state == TRUNC_REFUSED);
	t->state = TRUNC_PENDING;
}

void truncate_state_send(struct truncation *t)
{
	CHECK(t->state == TRUNC_PENDING); /* no entry has it yet (TS1) */
	t->state = TRUNC_SENDING;
}

void truncate_state_settle(struct truncation *t, bool applied)
{
	CHECK(truncate_state_is_busy(t) && t->state != TRUNC_SERVED);
	if (applied) {
		t->state = TRUNC_NONE;
	} else if (t->state == TRUNC_CARRIED) {
		t->state = TRUNC_REFUSED;
	} else {
		t->state = TRUNC_FAILED;
	}
}

void truncate_state_serve(struct truncation *t)
{
	CHECK(t->state == TRUNC_PENDING);
	t->state = TRUNC_SERVED;
}

void truncate_state_served(struct truncation *t, bool applied)
{
	CHECK(t->state == TRUNC_SERVED);
	t->state = applied ? TRUNC_AGAIN : TRUNC_PENDING;
}

bool truncate_state_flush(struct truncation *t)
{
	t->flushes++;
	return t->state == TRUNC_FAILED ||
	       (t->flushes >= 2 && truncate_state_is_undecided(t));
}

void truncate_state_abandon(struct truncation *t)
{
	CHECK(!truncate_state_is_busy(t));
	t->state = TRUNC_NONE;
}
