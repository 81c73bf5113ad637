/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: if OpenSSL offers no Ed25519, a node that has to encrypt says so,
 * and one that does not have to runs. */
#include <string.h>

#include <openssl/evp.h>

#include "tests/lib/unit.h"
#include "tests/unit/raft/node/cluster_fixture.h"

static const char SECRET[] = "thirty-two bytes that nobody has";

/* In FIPS mode without the FIPS provider, OpenSSL finds no algorithm. */
static void set_fips_mode(bool is_on)
{
	assert_int_equal(EVP_default_properties_enable_fips(nullptr, is_on), 1);
}

static int open_alone(struct fixture *fixture, const char *secret,
		      struct buffer *problem)
{
	static const struct node_client client;
	struct node_config config = {
		.name = "n1",
		.data = fixture->nodes[0].directory,
		.secret = bytes_of(secret, strlen(secret)),
		.client = &client,
	};
	struct node *node;
	int rc = node_open(&config, &node, problem);

	if (rc == 0) {
		node_close(node);
	}
	return rc;
}

static void assert_refused(struct fixture *fixture, const char *secret)
{
	struct buffer problem = {};

	set_fips_mode(true);
	assert_int_equal(open_alone(fixture, secret, &problem), STATUS_DENIED);
	assert_non_null(strstr(buffer_text(&problem), "offers no Ed25519"));
	buffer_deinit(&problem);
}

static void assert_opens(struct fixture *fixture, const char *secret)
{
	struct buffer problem = {};

	if (open_alone(fixture, secret, &problem) != 0) {
		fail_msg("%s", buffer_text(&problem));
	}
}

NODES_TEST(a_key_is_neither_made_nor_loaded_without_ed25519, GIVEN_TWO)
{
	assert_refused(*state, SECRET);
	set_fips_mode(false);
	assert_opens(*state, SECRET);
	assert_refused(*state, SECRET);
}

NODES_TEST(a_node_without_a_secret_needs_no_ed25519, GIVEN_TWO)
{
	set_fips_mode(true);
	assert_opens(*state, "");
}
