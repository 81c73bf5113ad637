/* SPDX-License-Identifier: Apache-2.0 */
/* Promise: rights admit more than others exactly if some user passes the first and
 * not the second. */
#include <stddef.h>
#include <stdint.h>

#include "fs/tree/records/acl.h"
#include "tests/lib/unit.h"

enum { OWNER = 1, USER = 2, OWN_GROUP = 4, GROUP = 8, MASK = 16, OTHERS = 32 };

struct directory {
	uint32_t mode, uid, gid;
	/* `count` named entries with consecutive ids. The owning group then has 0. */
	uint16_t tag, permissions;
	uint32_t id, count;
};

static void add_entry(struct buffer *acl, uint16_t tag, uint16_t permissions,
		      uint32_t id)
{
	uint8_t entry[8];

	put_le16(entry, tag);
	put_le16(entry + 2, permissions);
	put_le32(entry + 4, id);
	buffer_append(acl, entry, sizeof entry);
}

static void add_named(struct buffer *acl, const struct directory *d,
		      uint16_t tag)
{
	for (uint32_t i = 0; d->tag == tag && i < d->count; i++) {
		add_entry(acl, tag, d->permissions, d->id + i);
	}
}

static struct acl_rights rights_of(const struct directory *d,
				   struct buffer *acl)
{
	if (d->count > 0) {
		buffer_append(acl, "\2\0\0", 4);
		add_entry(acl, OWNER, 0, UINT32_MAX);
		add_named(acl, d, USER);
		add_entry(acl, OWN_GROUP, 0, UINT32_MAX);
		add_named(acl, d, GROUP);
		add_entry(acl, MASK, 0, UINT32_MAX);
		add_entry(acl, OTHERS, 0, UINT32_MAX);
		acl_set_mode(acl, d->mode);
		assert_true(acl_is_valid(buffer_bytes(acl)));
	}
	return (struct acl_rights){d->mode, d->uid, d->gid, buffer_bytes(acl),
				   1};
}

static bool admits_more(struct directory a, struct directory b)
{
	struct buffer a_acl = {}, b_acl = {};
	struct acl_rights x = rights_of(&a, &a_acl), y = rights_of(&b, &b_acl);
	bool is_more = acl_admits_more(&x, &y);

	buffer_deinit(&a_acl);
	buffer_deinit(&b_acl);
	return is_more;
}

#define PLAIN(mode, uid, gid) ((struct directory){mode, uid, gid, 0, 0, 0, 0})
#define NAMED(mode, tag, permissions, id, count)                               \
	((struct directory){mode, 0, 0, tag, permissions, id, count})

TEST(modes_are_compared_by_the_wanted_permission)
{
	assert_true(admits_more(PLAIN(0711, 0, 0), PLAIN(0750, 0, 0)));
	assert_true(admits_more(PLAIN(0710, 0, 0), PLAIN(0705, 0, 0)));
	assert_false(admits_more(PLAIN(0777, 0, 0), PLAIN(0711, 0, 0)));
	assert_false(admits_more(PLAIN(0766, 0, 0), PLAIN(0700, 0, 0)));
}

TEST(owners_and_groups_count)
{
	assert_true(admits_more(PLAIN(0, 7, 0), PLAIN(0700, 0, 0)));
	assert_true(admits_more(PLAIN(0750, 0, 7), PLAIN(0750, 0, 8)));
	assert_true(admits_more(PLAIN(0705, 0, 7), PLAIN(0705, 0, 8)));
	assert_true(admits_more(PLAIN(0750, 0, 7), PLAIN(0705, 0, 8)));
	assert_false(admits_more(PLAIN(0700, 0, 0), PLAIN(0700, 7, 7)));
	assert_false(admits_more(PLAIN(0750, 7, 7), PLAIN(0755, 8, 8)));
}

TEST(named_entries_admit_and_keep_out)
{
	assert_true(admits_more(NAMED(0750, USER, 1, 7, 1), PLAIN(0750, 0, 0)));
	assert_true(admits_more(NAMED(0750, GROUP, 1, 7, 2),
				NAMED(0750, GROUP, 1, 7, 1)));
	assert_true(admits_more(PLAIN(0705, 0, 0), NAMED(0755, USER, 0, 7, 1)));
	assert_true(
		admits_more(PLAIN(0705, 0, 0), NAMED(0755, GROUP, 0, 7, 1)));
	assert_true(admits_more(PLAIN(0750, 0, 0), NAMED(0750, USER, 1, 7, 1)));
	assert_false(
		admits_more(NAMED(0750, USER, 1, 7, 1), PLAIN(0700, 7, 0)));
	assert_false(
		admits_more(NAMED(0750, GROUP, 1, 7, 1), PLAIN(0750, 0, 7)));
}

TEST(the_mask_limits_entries_unless_it_is_empty)
{
	assert_false(
		admits_more(NAMED(0740, USER, 7, 7, 1), PLAIN(0700, 0, 0)));
	assert_true(admits_more(NAMED(0705, USER, 0, 7, 1),
				NAMED(0755, USER, 0, 7, 1)));
}

TEST(long_lists_admit_more_unless_they_are_equal)
{
	assert_false(admits_more(NAMED(0750, USER, 1, 7, 100),
				 NAMED(0750, USER, 1, 7, 100)));
	assert_true(admits_more(NAMED(0750, USER, 1, 7, 101),
				NAMED(0750, USER, 1, 7, 100)));
}
