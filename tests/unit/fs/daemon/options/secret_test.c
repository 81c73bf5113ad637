/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a secret file and an invitation are read as users give them, or are
 * refused with a line that does not repeat the secret. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "fs/daemon/options/options.h"
#include "tests/lib/unit.h"

#define DIGITS "000102030405060708090a0b0c0d0eFF"

static struct options o;
static struct buffer problem;

static int forget(void **)
{
	options_deinit(&o);
	buffer_deinit(&problem);
	return 0;
}

/* Return the problem, or "". */
static const char *parse(const char *option, const char *value)
{
	char *line = mem_printf(
		"raftfs --data /nowhere --no-mount --listen 10.0.0.1:7 %s %s",
		option, value);
	char *argv[16] = {strtok(line, " ")};
	int argc = 1;
	int rc;

	while ((argv[argc] = strtok(nullptr, " ")) != nullptr) {
		argc++;
	}
	forget(nullptr);
	rc = options_parse(&o, argc, argv, &problem);
	assert_int_equal(rc == 0, problem.size == 0);
	mem_free(line);
	return buffer_text(&problem);
}

static const char *parse_bytes(struct bytes text, mode_t mode)
{
	int fd = memfd_create("secret", 0);
	char *path = mem_printf("/proc/self/fd/%d", fd);

	assert_int_equal(write(fd, text.data, text.size), text.size);
	assert_int_equal(fchmod(fd, mode), 0);
	parse("--id a --secret", path);
	mem_free(path);
	close(fd);
	return buffer_text(&problem);
}

static const char *parse_file(const char *text, mode_t mode)
{
	return parse_bytes(bytes_of_text(text), mode);
}

#define assert_says(text, part) assert_non_null(strstr(text, part))

TEST_WITH(editors_do_not_change_a_secret, nullptr, forget)
{
	assert_string_equal(parse_file("\xef\xbb\xbf " DIGITS "\r\n\n", 0600),
			    "");
	assert_string_equal(buffer_text(&o.secret), DIGITS);
	assert_true(o.is_encrypted);
}

TEST_WITH(unfit_secret_file_is_refused, nullptr, forget)
{
	static const uint16_t wide[] = u"\ufeff" DIGITS "\r\n";
	char *padded = mem_printf("%1025s", DIGITS);

	assert_says(parse_file(DIGITS, 0640), "chmod 600");
	assert_says(parse_file(DIGITS, 0604), "chmod 600");
	assert_says(parse_file("password\n", 0600),
		    "too short; copy the file of the other nodes");
	assert_says(parse_bytes(bytes_of(wide, sizeof wide - 2), 0600),
		    "UTF-16");
	assert_says(parse_file(padded, 0600), "too long");
	assert_says(parse("--secret", "/dev/null"), "not a regular file");
	assert_says(parse("--insecure --secret", "/nowhere"), "No such file");
	mem_free(padded);
}

TEST_WITH(invitation_gives_name_secret_and_address, nullptr, forget)
{
	assert_string_equal(parse("--join", "web-1-" DIGITS "@[fd00::1]:7"),
			    "");
	assert_string_equal(o.id, "web-1");
	assert_string_equal(o.join, "[fd00::1]:7");
	assert_int_equal(o.invitation.data[1], 1);
	assert_int_equal(o.invitation.data[15], 255);
	assert_true(o.is_encrypted);
}

TEST_WITH(mistakes_are_refused_without_the_secret, nullptr, forget)
{
	static const char *const cases[][3] = {
		{"--join", "a-" DIGITS "0@h:1", "bad invitation"},
		{"--join", "-" DIGITS "@h:1", "bad invitation"},
		{"--join", "a-" DIGITS "@h", "bad invitation"},
		{"--id a --join", "a-" DIGITS, "bad address"},
		{"--id b --join", "a-" DIGITS "@h:1", "is for a"},
		{"--secret", DIGITS, "No such file"},
	};

	for (size_t i = 0; i < COUNT_OF(cases); i++) {
		const char *line = parse(cases[i][0], cases[i][1]);

		assert_says(line, cases[i][2]);
		assert_null(strstr(line, "0405"));
	}
}
