/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/cli/missing_disk.h"

#include <errno.h>

#include "base/mem.h"
#include "base/os/data_disk.h"
#include "fs/cli/find_socket.h"
#include "fs/control/holder_question.h"

static bool may_lack_disk(const struct arguments *a, int error)
{
	if (a->mountpoint != nullptr) {
		return error == -HOLDER_NODE_STARTING;
	}
	return a->socket == nullptr &&
	       (error == -ENOENT || error == -ECONNREFUSED);
}

bool missing_disk_report(const struct arguments *a, int error, struct health *h)
{
	CLEANUP(buffer_deinit) struct buffer what = {};
	bool is_missing;
	char *data;

	if (!may_lack_disk(a, error)) {
		return false;
	}
	data = a->data != nullptr ? mem_strdup(a->data)
				  : find_socket_default_data(a);
	is_missing = data != nullptr && data[0] == '/' &&
		     data_disk_is_missing(data, &what);
	if (is_missing) {
		health_add(h, HEALTH_CRITICAL, "daemon",
			   "mount it; raftfs waits for that, and then goes on "
			   "by itself; if the data has moved, remove that line "
			   "of /etc/fstab or that record",
			   "%s", buffer_text(&what));
	}
	mem_free(data);
	return is_missing;
}
