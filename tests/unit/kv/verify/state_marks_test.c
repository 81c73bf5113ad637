/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the next start knows what a round has found out about the state. */
#include <stddef.h>
#include <stdint.h>

#include "tests/lib/unit.h"
#include "tests/unit/kv/kv_fixture.h"

static struct state_marks after_restart(struct kv_fixture *fixture,
					struct state_marks marks)
{
	state_marks_save(fixture->kv->data, &fixture->kv->state_file, marks);
	kv_fixture_close(fixture);
	GIVEN_OPEN(fixture);
	return fixture->kv->verifier.marks;
}

TEST_WITH(a_suspicion_outlasts_a_restart_until_it_is_lifted,
	  kv_fixture_setup_rocks, kv_fixture_teardown)
{
	struct kv_fixture *fixture = *state;
	struct state_marks marks = {.is_suspect = true, .is_outvoted = true};

	GIVEN_OPEN(fixture);
	marks = after_restart(fixture, marks);
	assert_true(marks.is_suspect);
	assert_true(marks.is_outvoted);

	marks = after_restart(fixture, (struct state_marks){});
	assert_false(marks.is_suspect);
	assert_false(marks.is_outvoted);
}
