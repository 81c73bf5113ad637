/* SPDX-License-Identifier: Apache-2.0 */
/* service.h - checks, starts and stops the node of this machine: through
 * raftfs.service if systemd runs, and otherwise directly.
 *
 * All calls block, and a signal from the terminal does not cut them short. Those that
 * return int return 0, or STATUS_INVALID with a line in problem. */
#ifndef FS_CLI_SETUP_SERVICE_H
#define FS_CLI_SETUP_SERVICE_H

#include "base/bytes.h"
#include "base/check.h"

bool service_has_systemd(void);
/* Return the directory of the raftfs.conf that the unit names, or without systemd that
 * of this program's prefix; mem_free() it. nullptr: problem has a line. */
char *service_config_directory(struct buffer *problem);

/* Let the daemon judge the text of a configuration. Its secret is not read. */
[[nodiscard]] int service_check(struct bytes text, struct buffer *problem);
/* Is the unit active, although no daemon answers in this data directory? */
bool service_runs_elsewhere(const char *data);
/* Start the node, unless it runs. It need not serve yet on return. */
[[nodiscard]] int service_start(const char *config, const char *data,
				struct buffer *problem);
/* Append why the daemon has exited since service_start(). */
void service_explain_exit(const char *data, struct buffer *problem);
/* Have the node started at boot. Without systemd, this does nothing. */
[[nodiscard]] int service_enable(struct buffer *problem);
/* Stop the node, and wait until it has left its data directory. */
void service_stop(const char *data);

#endif
