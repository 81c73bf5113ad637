/* SPDX-License-Identifier: Apache-2.0 */
/* driver.h - answers the calls of Docker's protocol for volume plugins.
 *
 * Each function returns a JSON object, which the caller owns. It has the member "Err"
 * if the call has failed. Any thread.
 *
 * Docker never repeats a start that has failed. So Mount needs no quorum, and waits for a
 * stopped node. */
#ifndef FS_VOLUMES_DRIVER_H
#define FS_VOLUMES_DRIVER_H

#include <jansson.h>

#include "fs/volumes/plugin.h"
#include "fs/volumes/request.h"

/* It blocks while the daemon does not answer. A Mount also waits for a node that is away,
 * because Docker never tries again to start a container whose Mount has failed. */
json_t *driver_serve(const struct plugin *p,
		     const struct volume_request *request);
/* From now on, no Mount waits for the node. */
void driver_stop_waiting(void);
/* Does the next function have a better answer than an error? */
bool driver_can_do_without_tree(const struct plugin *p,
				const struct volume_request *request);
/* Answer without the tree, which cannot be used for this cause. */
json_t *driver_serve_without_tree(const struct plugin *p,
				  const struct volume_request *request,
				  const char *cause);
/* The text may have any bytes. */
[[gnu::format(printf, 1, 2)]]
json_t *driver_error(const char *format, ...);
bool driver_is_error(const json_t *answer);

#endif
