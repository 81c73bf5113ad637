/* SPDX-License-Identifier: Apache-2.0 */
/* reclaim.h - makes a directory that another user has controlled private to root,
 * with all that is in it. The caller is root.
 *
 *   RC1  A directory gets root as its owner and the mode 0700 before it is read.
 *        From then on, that user cannot change its names.
 *   RC2  A file is replaced by a copy. chown(2) would leave the user's descriptors
 *        working, and would reach whatever the file is a hard link of.
 *   RC3  The user's symbolic links and special files are removed, never followed.
 *        A link that the caller cannot do without stays, which is a failure.
 *   RC4  After a crash, each file has its content, and what is left to do is found
 *        again.
 *
 * Both functions block on the disk. `fd` is the directory, open for reading. */
#ifndef BASE_OS_RECLAIM_H
#define BASE_OS_RECLAIM_H

#include "base/bytes.h"

#define RECLAIM_COPY_NAME "owner.new" /* a copy has it until it is complete */

/* Is there anything to do? This changes nothing. */
bool reclaim_is_needed(int fd);
/* Do all that is possible. If anything fails, append the first cause to `failure`,
 * which is empty. is_vital() is asked about the links in `fd` itself (RC3); it may be
 * nullptr. */
void reclaim(int fd, bool (*is_vital)(const char *name),
	     struct buffer *failure);

#endif
