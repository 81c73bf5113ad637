/* SPDX-License-Identifier: Apache-2.0 */
/* seeds_encryption.c - write inputs for fuzz_invitation and fuzz_handshake. */
#include <stdio.h>

#include "raft/membership/endorsement.h"
#include "tests/unit/raft/transport/tls_fixture.h"

/* This empties `input`. */
static void save(const char *directory, const char *name, struct buffer *input)
{
	char path[4096];
	FILE *file;

	snprintf(path, sizeof path, "%s/%s", directory, name);
	file = fopen(path, "w");
	CHECK(file != nullptr &&
	      fwrite(input->data, input->size, 1, file) == 1);
	CHECK(fclose(file) == 0);
	buffer_deinit(input);
}

int main(int argc, char **argv)
{
	static struct wire_config config = {.cluster = {1}, .serial = 2};
	struct wire_hello hello = {
		.name = "b",
		.target = "a",
		.id = 2,
		.boot = 1,
		.secret_proof.is_given = true,
		.invited_proof.is_given = true,
		.inviter_proof.is_given = true,
	};
	const struct node_key member = tls_fixture_key(1);
	struct buffer input = {};
	struct tls_fixture fixture = {};

	CHECK(argc == 2);
	buffer_printf(&input, "n-2-000102030405060708090a0b0c0d0e0f@[::1]:7");
	save(argv[1], "invitation-0", &input);

	tls_fixture_begin(&fixture, 0, 1);
	buffer_append(&input, "\0\0\0\0", 4);
	CHECK(tls_send(fixture.caller, (struct bytes){}, &input) == 0);
	save(argv[1], "handshake-flight", &input);
	tls_fixture_end(&fixture);

	endorsement_add(&config, &member, tls_fixture_key(2).pin);
	hello.endorsements = config.endorsements;
	buffer_append(&input, "\4\0\0\0", 4);
	wire_encode_hello(&input, &hello);
	save(argv[1], "handshake-hello", &input);
	return 0;
}
