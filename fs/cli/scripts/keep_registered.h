/* SPDX-License-Identifier: Apache-2.0 */
/* keep_registered.h - keeps a file registered for as long as a command runs.
 *
 * Whenever the file is gone, it is registered again under the absolute path that it
 * had at first, also in a later mount. No failure of that stops the command. Each
 * obstacle is reported once for each time that the file was lost. */
#ifndef FS_CLI_SCRIPTS_KEEP_REGISTERED_H
#define FS_CLI_SCRIPTS_KEEP_REGISTERED_H

#include "base/bytes.h"
#include "base/check.h"

/* Register the file, run the command, and remove the file. argv is nullptr if there is
 * no command; then a signal ends the registration. Return the exit code. The rules
 * of supervisor_run() apply. */
[[nodiscard]] int keep_registered_run(const char *file, struct bytes content,
				      const char *const *argv);

#endif
