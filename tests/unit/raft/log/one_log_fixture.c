/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/raft/log/one_log_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/mem.h"

int logtest_setup(void **state)
{
	struct fixture *f = mem_zalloc(sizeof *f);

	log_fixture_init(&f->fixture);
	assert_int_equal(log_fixture_open(&f->fixture), 0);
	*state = f;
	return 0;
}

int logtest_teardown(void **state)
{
	struct fixture *f = *state;

	log_fixture_deinit(&f->fixture);
	mem_free(f);
	return 0;
}

void GIVEN_ENTRIES(struct fixture *f, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		log_fixture_append(&f->fixture, &f->model, 1, f->model.last, 1,
				   3500);
	}
}

void crash_and_open(struct fixture *f, uint64_t seed)
{
	log_fixture_close(&f->fixture);
	faultdisk_crash(f->fixture.disk, seed);
	assert_int_equal(log_fixture_open(&f->fixture), 0);
}

void assert_holds(struct fixture *f)
{
	const char *differs = log_fixture_differs(f->fixture.log, &f->model, 0);

	if (differs != nullptr) {
		fail_msg("the log differs in %s", differs);
	}
}
