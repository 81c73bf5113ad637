/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: valid names and addresses are accepted, and all others are
 * refused. */
#include <stddef.h>
#include <stdint.h>

#include "base/address.h"
#include "base/status.h"
#include "tests/lib/unit.h"

TEST(host_and_port_are_told_apart)
{
	struct address a;

	assert_int_equal(address_parse("db-1.example.org:7001", &a), 0);
	assert_string_equal(a.host, "db-1.example.org");
	assert_string_equal(a.port, "7001");

	assert_int_equal(address_parse("[fe80::1%eth0]:1", &a), 0);
	assert_string_equal(a.host, "fe80::1%eth0");
	assert_string_equal(a.port, "1");
}

TEST(bad_addresses_are_refused)
{
	static const char *const bad[] = {
		"",	   "n1",       ":7001",
		"n1:",	   "n1:0",     "n1:-1",
		"n1:x",	   "n1:65536", "n1:70000000000000000001",
		"::1:7",   "[]:70",    "n 1:70",
		"n1:70\n", "[::1:7",
	};
	struct address a;

	for (size_t i = 0; i < COUNT_OF(bad); i++) {
		assert_int_equal(address_parse(bad[i], &a), STATUS_INVALID);
	}
}

TEST(names_are_words)
{
	assert_true(name_valid("n1"));
	assert_true(name_valid("rack-2_b.left"));
	assert_false(name_valid(""));
	assert_false(name_valid(".n1"));
	assert_false(name_valid("-n1"));
	assert_false(name_valid("a/b"));
	assert_false(name_valid("a b"));
	assert_false(name_valid("0123456789012345678901234567890123456789"
				"012345678901234567890123"));
}

TEST(only_a_literal_loopback_host_counts_as_loopback)
{
	static const char *const own[] = {"127.0.0.1:1", "127.200.3.4:7",
					  "[::1]:7", "localhost:7"};
	static const char *const open[] = {"10.0.0.1:1", "0.0.0.0:1",
					   "[::]:1",	 "[fe80::1]:1",
					   "n1:1",	 "127.n1:1",
					   "nonsense"};

	for (size_t i = 0; i < COUNT_OF(own); i++) {
		assert_true(address_is_loopback(own[i]));
	}
	for (size_t i = 0; i < COUNT_OF(open); i++) {
		assert_false(address_is_loopback(open[i]));
	}
}

TEST(a_wildcard_is_no_address_to_call)
{
	static const char *const one[] = {"127.0.0.1:1", "10.0.0.1:7",
					  "n1:7",	 "[fe80::1]:7",
					  "[::1]:7",	 "[::ffff:10.0.0.1]:7"};
	static const char *const every[] = {"0.0.0.0:7", "0:7",
					    "[::]:7",	 "[0::0]:7",
					    "",		 "[::ffff:0.0.0.0]:7"};

	for (size_t i = 0; i < COUNT_OF(one); i++) {
		assert_true(address_is_callable(one[i]));
	}
	for (size_t i = 0; i < COUNT_OF(every); i++) {
		assert_false(address_is_callable(every[i]));
	}
}

TEST(addresses_are_checked)
{
	assert_true(address_valid("host:1"));
	assert_true(address_valid("[fe80::1]:65535"));
	assert_false(address_valid("host:0"));
	assert_false(address_valid("host:65536"));
	assert_false(address_valid("::1:7"));
	assert_false(address_valid(":7"));
	assert_false(address_valid("host:7x"));
	assert_true(address_is_loopback("localhost:7"));
	assert_true(address_is_loopback("127.9.9.9:7"));
	assert_true(address_is_loopback("[::1]:7"));
	assert_false(address_is_loopback("0.0.0.0:7"));
	assert_false(address_is_loopback("127.host:7"));
}
