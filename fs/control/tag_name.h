/* SPDX-License-Identifier: Apache-2.0 */
/* tag_name.h - the names that a tag may have (raftfsctl-tag(8)). They need no quoting, and
 * PATH@NAME can never be taken for a version or a time. Pure. */
#ifndef FS_CONTROL_TAG_NAME_H
#define FS_CONTROL_TAG_NAME_H

/* Return why this is no valid name, or nullptr if it is one. */
const char *tag_name_problem(const char *name);
/* Does the path end with @ and a valid name? */
bool tag_name_ends_path(const char *path);

#endif
