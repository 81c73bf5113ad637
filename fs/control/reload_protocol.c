/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/control/reload_protocol.h"

const char *reload_name_problem(const char *name)
{
	size_t size = 0;

	while (name[size] > ' ' && name[size] <= '~' && name[size] != '/') {
		size++;
	}
	return size == 0 || size > LIMIT_RELOAD_NAME_BYTES || name[size] != '\0'
		       ? "a name has 1 to 128 ASCII characters, without blanks "
			 "and slashes"
		       : nullptr;
}

void reload_status_text(unsigned status, struct buffer *out)
{
	if (status == FS_RELOAD_INTERRUPTED) {
		buffer_printf(out, "an interruption");
	} else {
		buffer_printf(out, "%s %u",
			      status < FS_RELOAD_SIGNAL ? "exit code"
							: "signal",
			      status % FS_RELOAD_SIGNAL);
	}
}
