/* SPDX-License-Identifier: Apache-2.0 */
/* validate.h - defaults, and checks that involve several options. */
#ifndef FS_DAEMON_OPTIONS_VALIDATE_H
#define FS_DAEMON_OPTIONS_VALIDATE_H

#include "fs/daemon/options/options.h"

/* Set what was not given, and check that the options fit together. Reads the
 * data directory, because it contains the name of the node. STATUS_INVALID:
 * problem has one line. */
[[nodiscard]] int options_validate(struct options *o, struct buffer *problem);

#endif
