/* SPDX-License-Identifier: Apache-2.0 */
/* lookups.h - resolves host names without waiting long for them.
 *
 * A name server may be dead, and /etc/hosts may lie in the mount that this daemon has yet to
 * serve. So each name is resolved by a thread of its own, which nobody joins. A numeric
 * address needs none. For one thread at a time. */
#ifndef BASE_OS_LOOKUPS_H
#define BASE_OS_LOOKUPS_H

#include <netdb.h>
#include <stdint.h>

#include "base/check.h"

/* It begins as zeros. */
struct lookups {
	struct lookup *first;
	uint32_t wait_ms; /* how long all further calls together may block */
};

/* Resolve a valid HOST:PORT for a TCP socket, unless that has begun already. The list is
 * lent until lookups_forget(). Return 0 or the error of getaddrinfo(3).
 * EAI_INPROGRESS: ask again later. */
[[nodiscard]] int lookups_find(struct lookups *all, const char *address,
			       const struct addrinfo **list);
/* Drop all answers, including those that have yet to come. */
void lookups_forget(struct lookups *all);

#endif
