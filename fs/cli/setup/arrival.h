/* SPDX-License-Identifier: Apache-2.0 */
/* arrival.h - waits until a node that was just started has arrived in its cluster. */
#ifndef FS_CLI_SETUP_ARRIVAL_H
#define FS_CLI_SETUP_ARRIVAL_H

#include <signal.h>

#include "base/bytes.h"

struct arrival {
	bool has_exited;
	bool serves;
	bool votes; /* it was seen as a voter */
	bool will_vote;
	size_t member_count;
};

/* Wait until the node serves and, if it is to become a voter, votes. Give up if it makes
 * no progress for a while, or when *is_interrupted is set. If a daemon answers but does
 * not serve, append the reason to problem. */
struct arrival arrival_await(const char *socket,
			     const volatile sig_atomic_t *is_interrupted,
			     struct buffer *problem);

#endif
