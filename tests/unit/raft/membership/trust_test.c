/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: a node trusts pinned keys, keys that members have endorsed since,
 * and nodes with a valid invitation, and nobody else (trust.h, TR1 to TR4). */
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "raft/membership/configuration_steps.h"
#include "raft/membership/endorsement.h"
#include "raft/membership/trust.h"
#include "tests/lib/unit.h"
#include "tests/unit/raft/transport/tls_fixture.h"

#define SECRET bytes_of_text("the secret of the founders")
#define INVITATION "0123456789abcdef"

/* n1 checks the callers. It has pinned the keys 1 and 2 for n1 and n2, and n3
 * is invited. `later` is the configuration of the caller. */
static struct wire_config pinned, later;
static struct trust_self checker, caller;
static struct wire_hello hello;
static struct tls_fixture fixture;

static int begin(void **)
{
	pinned = (struct wire_config){.cluster = {7}, .serial = 5, .count = 3};
	pinned.members[0] = (struct wire_member){
		.name = "n1", .id = 1, .pin = tls_fixture_key(1).pin};
	pinned.members[1] = (struct wire_member){
		.name = "n2", .id = 2, .pin = tls_fixture_key(2).pin};
	pinned.members[2] = (struct wire_member){.name = "n3",
						 .standing = WIRE_INVITED,
						 .invitation.expires_s = 100};
	memcpy(pinned.members[2].invitation.secret, INVITATION,
	       INVITATION_SECRET_BYTES);
	later = pinned;
	checker = (struct trust_self){.pinned = &pinned,
				      .newest = &pinned,
				      .secret = SECRET,
				      .now.wall_s = 99};
	caller = (struct trust_self){.newest = &later};
	return 0;
}

static int end(void **)
{
	tls_fixture_end(&fixture);
	return 0;
}

/* The node with that number as name and incarnation calls with that key. Its
 * HELLO proves the invitation of n3 as an inviter, which must not help it. */
static bool trusts(uint8_t number, uint8_t key)
{
	hello = (struct wire_hello){.id = number, .target = "n3"};
	(void)snprintf(hello.name, sizeof hello.name, "n%d", number);
	tls_fixture_connect(&fixture, key, 1);
	trust_prove(&caller, fixture.caller, &hello);
	return trust_check(&checker, fixture.called, &hello);
}

#define assert_denial(reason)                                                  \
	assert_int_equal(trust_denial(&checker, fixture.called, &hello), reason)

static void endorse(uint8_t signer, uint8_t key)
{
	struct node_key signing = tls_fixture_key(signer);

	later.serial++;
	endorsement_add(&later, &signing, tls_fixture_key(key).pin);
}

TEST_WITH(member_needs_its_own_key_whatever_else_it_has, begin, end)
{
	assert_true(trusts(2, 2));
	caller.secret = SECRET;
	endorse(2, 9);
	assert_false(trusts(2, 9));
	assert_false(trusts(2, 1));
	assert_false(trusts(4, 2));
}

TEST_WITH(invitation_is_for_one_name_and_ends_in_time, begin, end)
{
	caller.invitation = bytes_of_text("0123456789abcdeX");
	assert_false(trusts(3, 3));
	assert_denial(WIRE_DENIED_UNINVITED);
	caller.invitation = bytes_of_text(INVITATION);
	assert_true(trusts(3, 3));
	assert_false(trusts(4, 4));
	checker.now.wall_s = 100;
	assert_false(trusts(3, 3));
	assert_denial(WIRE_DENIED_EXPIRED);
}

TEST_WITH(a_wall_clock_cannot_lengthen_an_invitation, begin, end)
{
	const uint64_t hour_ns = UINT64_C(3600000000000);

	caller.invitation = bytes_of_text(INVITATION);
	checker.now.cluster_ns = AGE_CLOCK_START_NS + hour_ns - 1;
	assert_true(trusts(3, 3));
	checker.now.cluster_ns++; /* it was made before the clock's start */
	assert_false(trusts(3, 3));

	pinned.members[2].invitation.made_ns = checker.now.cluster_ns;
	assert_true(trusts(3, 3));
	checker.now.cluster_ns += hour_ns;
	assert_false(trusts(3, 3));
}

TEST_WITH(invitation_works_once, begin, end)
{
	caller.invitation = bytes_of_text(INVITATION);
	assert_int_equal(config_bind(&pinned, "n3", 33), 0);
	assert_false(trusts(3, 3));
	assert_denial(WIRE_DENIED_USED);
}

TEST_WITH(shared_secret_counts_only_where_an_invitation_says_so, begin, end)
{
	caller.secret = SECRET;
	assert_false(trusts(3, 3));
	pinned.members[2].invitation.takes_shared_secret = true;
	assert_true(trusts(3, 3));
	assert_false(trusts(4, 4));
}

TEST_WITH(own_invitation_convinces_only_an_empty_node, begin, end)
{
	checker.invitation = bytes_of_text(INVITATION);
	assert_false(trusts(9, 9));
	checker.pinned = checker.newest = nullptr;
	assert_true(trusts(9, 9));
	later.members[2].invitation.secret[0] ^= 1;
	assert_false(trusts(9, 9));
}

TEST_WITH(endorsements_bridge_32_admissions, begin, end)
{
	for (uint8_t key = 2; key < 34; key++) {
		endorse(key, (uint8_t)(key + 1));
	}
	assert_true(trusts(34, 34));
	assert_false(trusts(35, 35));
	endorse(34, 35);
	assert_false(trusts(35, 35));
}

TEST_WITH(removed_member_gains_nothing_from_endorsements, begin, end)
{
	endorse(2, 4);
	endorse(4, 5);
	assert_true(trusts(4, 4));
	pinned.serial = 6; /* as new as the endorsement of n4, but without n4 */
	assert_false(trusts(4, 4));
	assert_false(trusts(5, 5));
	later.endorsements.at[0].serial = 9;
	assert_false(trusts(4, 4));
}

TEST_WITH(endorsement_is_for_one_key_and_cluster, begin, end)
{
	endorse(2, 4);
	later.endorsements.at[0].pin = tls_fixture_key(5).pin;
	assert_false(trusts(5, 5));
	later = (struct wire_config){.cluster = {8}, .serial = 5};
	endorse(2, 4);
	assert_false(trusts(4, 4));
}
