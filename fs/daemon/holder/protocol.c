/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/holder/protocol.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "base/status.h"
#include "fs/daemon/guard/reexec.h"

bool holder_send(int socket, enum holder_letter letter, const char *text,
		 const struct descriptors *mount)
{
	char packet[HOLDER_TEXT_BYTES];

	snprintf(packet, sizeof packet, "%c%s", letter, text);
	return descriptors_send(socket, bytes_of_text(packet),
				mount != nullptr ? mount
						 : &(struct descriptors){});
}

/* An empty packet reads like the end of the connection. */
static bool is_closed(int socket)
{
	struct pollfd wait = {.fd = socket};

	return poll(&wait, 1, 0) > 0;
}

/* If the other side has closed the connection with unread messages, the kernel
 * reports ECONNRESET once, before the last messages of that side. */
int holder_receive(int socket, struct holder_message *m)
{
	char packet[HOLDER_TEXT_BYTES];
	ssize_t size;

	*m = (struct holder_message){};
	do {
		size = descriptors_receive(socket, packet, sizeof packet,
					   &m->mount);
	} while (size < 0 && errno == ECONNRESET);
	if (size > 0 &&
	    (m->mount.count == 0 || m->mount.count == REEXEC_STORED_COUNT)) {
		m->letter = packet[0];
		memcpy(m->text, packet + 1, (size_t)size - 1);
		return 0;
	}
	descriptors_close(&m->mount);
	if (size <= 0 && is_closed(socket)) {
		return STATUS_ENDED;
	}
	return size < 0 ? STATUS_PENDING : STATUS_MALFORMED;
}
