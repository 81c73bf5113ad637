/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: the address of init may lack its port, in IPv6 too. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "fs/cli/setup/network.h"
#include "tests/lib/unit.h"

TEST(missing_port_is_added)
{
	static const char *const cases[][2] = {
		{"10.0.0.1", "10.0.0.1:7"},	{"host:1", "host:1"},
		{"fd00::1", "[fd00::1]:7"},	{"[fd00::1]", "[fd00::1]:7"},
		{"[fd00::1]:1", "[fd00::1]:1"},
	};

	for (size_t i = 0; i < COUNT_OF(cases); i++) {
		struct buffer out = {};

		network_add_port(cases[i][0], "7", &out);
		assert_string_equal(buffer_text(&out), cases[i][1]);
		buffer_deinit(&out);
	}
}
