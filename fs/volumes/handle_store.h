/* SPDX-License-Identifier: Apache-2.0 */
/* handle_store.h - keeps the handles of uses in systemd's descriptor store, so that
 * their registered files stay while the plugin restarts.
 *
 * systemd calls fstat(2) on what it stores, and would hang with a frozen daemon. So it
 * gets a socket, in which the handle waits as an unread message. The next plugin never
 * reads it: it registers the uses anew, and then has the old sockets closed.
 *
 * Without systemd, nothing is stored. */
#ifndef FS_VOLUMES_HANDLE_STORE_H
#define FS_VOLUMES_HANDLE_STORE_H

/* Note what earlier plugins have stored. Return the listening socket that systemd
 * passes beside that, or -1. Call it before other threads start. */
int handle_store_inherit(void);
/* End the registrations of earlier plugins. One thread at a time. */
void handle_store_drop_inherited(void);

/* file is the name of the registered file (volume.h). The handle is borrowed. Any
 * thread. */
void handle_store_put(const char *file, int handle);
void handle_store_remove(const char *file);

#endif
