/* SPDX-License-Identifier: Apache-2.0 */
/* http.h - the HTTP server of the plugin, with a thread for each connection.
 *
 * It serves only root and this process's own user. The size of a request, its time
 * and the number of connections are bounded. */
#ifndef FS_VOLUMES_HTTP_H
#define FS_VOLUMES_HTTP_H

#include "fs/volumes/plugin.h"

struct MHD_Daemon;

/* Serve on a listening Unix socket. nullptr: the server cannot be started. */
struct MHD_Daemon *http_start(struct plugin *p, int listener);
/* Accept no more connections, and wait a limited time for the open ones. The socket
 * stays usable for the next process. This process must exit afterwards. */
void http_drain(struct MHD_Daemon *server);

#endif
