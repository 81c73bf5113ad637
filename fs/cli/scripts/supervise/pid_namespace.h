/* SPDX-License-Identifier: Apache-2.0 */
/* pid_namespace.h - lets the command be process 1 of a PID namespace of its own.
 *
 * The keeper stays outside, because nothing within a namespace can kill its process 1. */
#ifndef FS_CLI_SCRIPTS_SUPERVISE_PID_NAMESPACE_H
#define FS_CLI_SCRIPTS_SUPERVISE_PID_NAMESPACE_H

/* Does this process have the capabilities for pid_namespace_set_up()? */
[[nodiscard]] bool pid_namespace_is_permitted(void);
/* Call it in the first process of the new namespace. It mounts a /proc that only this
 * process and its descendants see, and takes CAP_SYS_ADMIN from their bounding set.
 * False: errno says why. */
[[nodiscard]] bool pid_namespace_set_up(void);

#endif
