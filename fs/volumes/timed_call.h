/* SPDX-License-Identifier: Apache-2.0 */
/* timed_call.h - answers a call in time, even if the daemon is frozen.
 *
 * Docker asks every plugin about each new volume, so a plugin that hangs also stops
 * the containers that do not use it. Any thread. */
#ifndef FS_VOLUMES_TIMED_CALL_H
#define FS_VOLUMES_TIMED_CALL_H

#include "fs/volumes/driver.h"

enum {
	/* For a call that can succeed without the tree. Podman waits 5 s by default. After
	 * that it forgets its volumes, or misses the end of a use. */
	TIMED_CALL_FALLBACK_MS = 3000,
	/* For a query of an unknown name. It outlasts an election, because Docker makes a
	 * local volume after an error. */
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
