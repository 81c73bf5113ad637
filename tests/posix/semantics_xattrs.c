/* SPDX-License-Identifier: Apache-2.0 */
/* Promises about extended attributes, ACLs and file capabilities: xattr(7),
 * acl(5), capabilities(7). */
#include <stdint.h>
#include <sys/xattr.h>

#include "tests/posix/posix.h"
#include "tests/unit/fs/tree/acl_bytes.h"

#define ACCESS "system.posix_acl_access"
#define DEFAULT "system.posix_acl_default"
#define CAPABILITY "security.capability"

static const uint8_t shared[] = ACL_WITH_NOBODY(7, 7, 0, 7, 0);

static int try_share(const char *name)
{
	return setxattr(name, ACCESS, shared, sizeof shared, 0);
}

static int try_append(const char *name)
{
	int fd = open(name, O_WRONLY | O_APPEND);

	return fd >= 0 && write(fd, "x", 1) == 1 ? close(fd) : -1;
}

static int try_empty(const char *name)
{
	return close(open(name, O_WRONLY | O_TRUNC));
}

static int try_chown(const char *name)
{
	return chown(name, 1, 1);
}

static int try_list_in_one_byte(const char *name)
{
	char list[1];

	return (int)listxattr(name, list, sizeof list);
}

static void attributes_are_set_listed_and_removed(void)
{
	char text[16];

	GIVEN_FILE("f", "");
	EXPECT(ENODATA, setxattr("f", "user.a", "1", 1, XATTR_REPLACE));
	EXPECT(0, setxattr("f", "user.a", "", 0, XATTR_CREATE));
	TRUE(getxattr("f", "user.a", text, sizeof text) == 0);
	EXPECT(EEXIST, setxattr("f", "user.a", "1", 1, XATTR_CREATE));
	EXPECT(0, setxattr("f", "user.a", "1\0x", 3, XATTR_REPLACE));
	TRUE(getxattr("f", "user.a", nullptr, 0) == 3);
	EXPECT(ERANGE, getxattr("f", "user.a", text, 2));
	TRUE(getxattr("f", "user.a", text, 3) == 3 &&
	     memcmp(text, "1\0x", 3) == 0);
	TRUE(listxattr("f", text, sizeof text) == 7 &&
	     strcmp(text, "user.a") == 0);
	EXPECT(0, removexattr("f", "user.a"));
	EXPECT(ENODATA, removexattr("f", "user.a"));
	EXPECT(ENODATA, getxattr("f", "user.a", nullptr, 0));
}

static void attributes_have_limits(void)
{
	static const char zeros[65536];

	GIVEN_FILE("f", "");
	EXPECT(EOPNOTSUPP, setxattr("f", "other.a", "1", 1, 0));
	EXPECT(EINVAL, setxattr("f", "user.", "1", 1, 0));
	EXPECT(ENOSPC, setxattr("f", "user.a", zeros, sizeof zeros, 0));
	EXPECT(0, setxattr("f", "user.a", zeros, 4000, 0));
	EXPECT(ENOSPC, setxattr("f", "user.b", zeros, 4000, 0));
}

static void trusted_attributes_are_hidden_from_users(void)
{
	GIVEN_FILE("f", "");
	EXPECT(0, setxattr("f", "trusted.a", "1", 1, 0));
	EXPECT(ERANGE, try_list_in_one_byte("f"));
	TRUE(as_nobody(try_list_in_one_byte, "f") == 0);
}

static void an_acl_grants_rights_up_to_the_mask(void)
{
	GIVEN_FILE("f", "");
	TRUE(as_nobody(try_share, "f") == EPERM);
	TRUE(as_nobody(try_append, "f") == EACCES);
	EXPECT(0, try_share("f"));
	TRUE(as_nobody(try_append, "f") == 0);
	EXPECT(0, chmod("f", 0646));
	TRUE(as_nobody(try_append, "f") == EACCES);
}

static void a_default_acl_replaces_the_umask(void)
{
	umask(077);
	EXPECT(0, setxattr(".", DEFAULT, shared, sizeof shared, 0));
	EXPECT(0, mkdir("d", 0777));
	EXPECT(0, close(creat("d/f", 0666)));
	TRUE((stat_of("d/f").st_mode & 07777) == 0660);
	TRUE(as_nobody(try_append, "d/f") == 0);
	EXPECT(0, removexattr("d", DEFAULT));
	EXPECT(0, mkfifo("d/p", 0666));
	TRUE((stat_of("d/p").st_mode & 07777) == 0600);
}

static void changes_remove_file_capabilities(void)
{
	static int (*const changes[])(
		const char *name) = {try_append, try_empty, try_chown};
	static const uint8_t net_raw[20] = {0, 0, 0, 2, 0, 0x20};

	GIVEN_FILE("f", "content");
	for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
		EXPECT(0,
		       setxattr("f", CAPABILITY, net_raw, sizeof net_raw, 0));
		EXPECT(0, getxattr("f", CAPABILITY, nullptr, 0));
		EXPECT(0, changes[i]("f"));
		EXPECT(ENODATA, getxattr("f", CAPABILITY, nullptr, 0));
	}
}

const struct promise promises_xattrs[] = {
	{"attributes are set listed and removed",
	 attributes_are_set_listed_and_removed},
	{"attributes have limits", attributes_have_limits},
	{"trusted attributes are hidden from users",
	 trusted_attributes_are_hidden_from_users},
	{"an ACL grants rights up to the mask",
	 an_acl_grants_rights_up_to_the_mask},
	{"a default ACL replaces the umask", a_default_acl_replaces_the_umask},
	{"changes remove file capabilities", changes_remove_file_capabilities},
	{nullptr, nullptr},
};
