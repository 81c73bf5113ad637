/* SPDX-License-Identifier: Apache-2.0 */
/* health_fetch.h - gets the health of a node from its daemon, or reports why that
 * does not answer. The functions append the text to print, as JSON if a->json. */
#ifndef FS_CLI_HEALTH_FETCH_H
#define FS_CLI_HEALTH_FETCH_H

#include "fs/cli/arguments.h"
#include "fs/control/health.h"

/* Wait a->command->timeout_s for each part of the answer. */
enum health_severity health_fetch(const struct arguments *a, const char *socket,
				  struct buffer *out);
/* If the user may not ask the daemon, append the lines that its mount shows to everybody,
 * never JSON. False: the user may ask, or there is no such mount. */
[[nodiscard]] bool health_fetch_from_mount(const struct arguments *a,
					   const char *socket,
					   struct buffer *out);
/* Report that there is no daemon to ask. error: a negative errno. */
enum health_severity health_fetch_failed(const struct arguments *a, int error,
					 const char *problem,
					 struct buffer *out);

#endif
