/* SPDX-License-Identifier: Apache-2.0 */
/* acl_bytes.h - ACLs for tests, as initializers of arrays of bytes. */
#ifndef TESTS_UNIT_FS_TREE_ACL_BYTES_H
#define TESTS_UNIT_FS_TREE_ACL_BYTES_H

#define ACL_ENTRY(tag, rights, id)                                             \
	tag, 0, rights, 0, (id) % 256, (id) / 256, 0, 0
/* A list that a mode can express. */
#define ACL_PLAIN(owner, group, others)                                        \
	{2,                                                                    \
	 0,                                                                    \
	 0,                                                                    \
	 0,                                                                    \
	 ACL_ENTRY(1, owner, 0),                                               \
	 ACL_ENTRY(4, group, 0),                                               \
	 ACL_ENTRY(32, others, 0)}
/* A list that names the user 65534. */
#define ACL_WITH_NOBODY(owner, nobody, group, mask, others)                    \
	{2,                                                                    \
	 0,                                                                    \
	 0,                                                                    \
	 0,                                                                    \
	 ACL_ENTRY(1, owner, 0),                                               \
	 ACL_ENTRY(2, nobody, 65534),                                          \
	 ACL_ENTRY(4, group, 0),                                               \
	 ACL_ENTRY(16, mask, 0),                                               \
	 ACL_ENTRY(32, others, 0)}

#endif
