/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: however a daemon is started, the keeping of its mount is the row of the
 * table in fd_store.h that belongs to that start. */
#include <stddef.h>
#include <stdint.h>

#include "fs/daemon/guard/fd_store.h"
#include "tests/lib/unit.h"

/* A character for each of the facts, in their order: guard, systemd, --keep-mount,
 * inherited, holder. '?' matches both values. */
static const struct row {
	const char *facts;
	struct keeping expected;
} rows[] = {
	{"00000", {RESTARTER_NOBODY, KEEPER_NOBODY, ORIGIN_SELF}},
	{"1?000", {RESTARTER_GUARD, KEEPER_GUARD, ORIGIN_SELF}},
	{"01000", {RESTARTER_SYSTEMD, KEEPER_SYSTEMD, ORIGIN_SELF}},
	{"00010", {RESTARTER_NOBODY, KEEPER_NOBODY, ORIGIN_PREDECESSOR}},
	{"1?010", {RESTARTER_GUARD, KEEPER_GUARD, ORIGIN_PREDECESSOR}},
	{"01010", {RESTARTER_SYSTEMD, KEEPER_SYSTEMD, ORIGIN_PREDECESSOR}},
	{"000?1", {RESTARTER_NOBODY, KEEPER_NOBODY, ORIGIN_HOLDER}},
	{"1?0?1", {RESTARTER_GUARD, KEEPER_GUARD, ORIGIN_HOLDER}},
	{"010?1", {RESTARTER_SYSTEMD, KEEPER_SYSTEMD, ORIGIN_HOLDER}},
	{"001??", {RESTARTER_NOBODY, KEEPER_HOLDER, ORIGIN_HOLDER}},
	{"1?1??", {RESTARTER_GUARD, KEEPER_HOLDER, ORIGIN_HOLDER}},
	{"011??", {RESTARTER_SYSTEMD, KEEPER_HOLDER, ORIGIN_HOLDER}},
};

enum { FACT_COUNT = 5 };

static bool matches(const char *pattern, const char *facts)
{
	for (size_t i = 0; i < FACT_COUNT; i++) {
		if (pattern[i] != '?' && pattern[i] != facts[i]) {
			return false;
		}
	}
	return true;
}

static struct keeping expected_for(const char *facts)
{
	struct keeping expected = {};
	size_t count = 0;

	for (size_t i = 0; i < COUNT_OF(rows); i++) {
		if (matches(rows[i].facts, facts)) {
			expected = rows[i].expected;
			count++;
		}
	}
	if (count != 1) {
		fail_msg("the facts %s match %zu rows", facts, count);
	}
	return expected;
}

static void check(const char *facts)
{
	struct keeping expected = expected_for(facts);
	struct keeping k = fd_store_derive(
		(struct keeping_facts){.has_guard = facts[0] == '1',
				       .has_systemd = facts[1] == '1',
				       .keeps_mount = facts[2] == '1',
				       .has_inherited = facts[3] == '1',
				       .finds_holder = facts[4] == '1'});

	if (k.restarter != expected.restarter || k.keeper != expected.keeper ||
	    k.origin != expected.origin) {
		fail_msg("the facts %s give restarter %d, keeper %d, origin %d",
			 facts, k.restarter, k.keeper, k.origin);
	}
}

TEST(every_start_has_its_row_of_the_table)
{
	for (unsigned bits = 0; bits < 1U << FACT_COUNT; bits++) {
		char facts[FACT_COUNT + 1] = "";

		for (unsigned i = 0; i < FACT_COUNT; i++) {
			facts[i] = (bits >> i & 1) != 0 ? '1' : '0';
		}
		check(facts);
	}
}
