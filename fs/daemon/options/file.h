/* SPDX-License-Identifier: Apache-2.0 */
/* file.h - takes the settings that the command line does not give from the
 * configuration file. The keys are the long names of table.h, and `mountpoint`
 * and `options`. */
#ifndef FS_DAEMON_OPTIONS_FILE_H
#define FS_DAEMON_OPTIONS_FILE_H

#include "fs/control/config_file.h"
#include "fs/daemon/options/options.h"

/* o has the whole command line. Add the file o->config, and call
 * options_validate(). STATUS_INVALID: problem has one line. If the cause is in
 * the file, it begins with "FILE:LINE:". With o->holds, mistakes in the file are
 * only added to o->warnings, as long as it has a mount point. */
[[nodiscard]] int options_file_read(struct options *o, struct buffer *problem);
/* The same for a node whose file has been parsed. */
[[nodiscard]] int options_file_apply(struct options *o,
				     const struct config_file *f,
				     struct buffer *problem);

#endif
