/* SPDX-License-Identifier: Apache-2.0 */
/* trusted_links.h - opens a directory without letting another user's symbolic link
 * lead to something that is not that user's.
 *
 * A link is trusted if its owner is root, the effective user of this process, or
 * the owner of the directory in which the link finally ends. */
#ifndef BASE_OS_TRUSTED_LINKS_H
#define BASE_OS_TRUSTED_LINKS_H

#include "base/bytes.h"

/* Open the directory for reading, and return the descriptor. Every link on the way
 * must be trusted, also those to which other links lead. Otherwise return -EACCES,
 * and append a clause that names the link to `refusal`. Other errors are the
 * negative errnos of open(2), and leave `refusal` alone. */
int trusted_links_open(const char *path, struct buffer *refusal);

#endif
