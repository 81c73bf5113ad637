/* SPDX-License-Identifier: Apache-2.0 */
/* timed_call.h - answers a call in time, even if the daemon is frozen.
 *
 * Docker asks every plugin about each new volume, so a plugin that hangs also stops
 * the containers that do not use it. Any thread. */
#ifndef FS_VOLUMES_TIMED_CALL_H
#define FS_VOLUMES_TIMED_CALL_H

#include "fs/volumes/driver.h"

enum {
	TIMED_CALL_READ_MS = 8000,
	TIMED_CALL_CHANGE_MS = 25000,
	/* Docker gives a Mount 120 s. The last attempt must end well before that. */
	TIMED_CALL_WAIT_S_MAX = 90,
	TIMED_CALL_LAST_ATTEMPT_MS = 15000,
};

/* As driver_serve(). A Create or Remove that is given up may still take effect. Such a
 * Mount is undone. */
json_t *timed_call(const struct plugin *p,
		   const struct volume_request *request);

#endif
