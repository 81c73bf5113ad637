/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: an invitation is found in whatever was pasted with it, and a damaged one is
 * not. */
#include <stdlib.h>
#include <string.h>

#include "base/invitation.h"
#include "tests/lib/unit.h"

#define WORD "n2-000102030405060708090a0b0c0d0eff@[fd00::1]:7000"

TEST(pasted_invitation_is_found)
{
	static const char *const texts[] = {
		WORD,
		WORD "\r\n",
		"'" WORD "'",
		"\u201c" WORD "\u201d",
		"join=" WORD,
		"n2# raftfsctl join\u00a0" WORD,
		"n2 is invited; start it: raftfs --join " WORD " /mnt/raftfs",
	};

	for (size_t i = 0; i < COUNT_OF(texts); i++) {
		struct invitation found;

		assert_int_equal(invitation_find(texts[i], &found), 0);
		assert_string_equal(found.name, "n2");
		assert_int_equal(found.secret[15], 255);
		assert_string_equal(found.address, "[fd00::1]:7000");
	}
}

TEST(damaged_invitation_is_not_found)
{
	static const char *const texts[] = {
		"",
		"10.0.0.1:7000",
		"n2-000102030405060708090a0b0c0d0eff",
		"n2-000102030405060708090a0b0c0d0ef@h:1",
		"n2-0001020304050607 08090a0b0c0d0eff@h:1",
	};

	for (size_t i = 0; i < COUNT_OF(texts); i++) {
		struct invitation found;

		assert_int_not_equal(invitation_find(texts[i], &found), 0);
	}
}
