/* SPDX-License-Identifier: Apache-2.0 */
#include "base/os/descriptors.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/os/proc.h"

struct control {
	alignas(struct cmsghdr) char bytes[CMSG_SPACE(DESCRIPTORS_MAX *
						      sizeof(int))];
};

bool descriptors_send(int socket, struct bytes message,
		      const struct descriptors *fds)
{
	struct iovec part = {(void *)(uintptr_t)message.data, message.size};
	struct msghdr header = {.msg_iov = &part, .msg_iovlen = 1};
	size_t size = fds->count * sizeof(int);
	struct control control = {};
	struct cmsghdr *rights = (void *)control.bytes;

	if (size > 0) {
		header.msg_control = rights;
		header.msg_controllen = CMSG_SPACE(size);
		rights->cmsg_len = CMSG_LEN(size);
		rights->cmsg_level = SOL_SOCKET;
		rights->cmsg_type = SCM_RIGHTS;
		memcpy(CMSG_DATA(rights), fds->at, size);
	}
	return TEMP_FAILURE_RETRY(sendmsg(socket, &header, MSG_NOSIGNAL)) >= 0;
}

ssize_t descriptors_receive(int socket, void *message, size_t size,
			    struct descriptors *fds)
{
	struct iovec part = {message, size};
	struct control control;
	struct msghdr header = {.msg_iov = &part,
				.msg_iovlen = 1,
				.msg_control = control.bytes,
				.msg_controllen = sizeof control.bytes};
	ssize_t got =
		TEMP_FAILURE_RETRY(recvmsg(socket, &header, MSG_CMSG_CLOEXEC));
	struct cmsghdr *rights = got >= 0 ? CMSG_FIRSTHDR(&header) : nullptr;

	fds->count = 0;
	if (rights != nullptr && rights->cmsg_type == SCM_RIGHTS) {
		fds->count = (rights->cmsg_len - CMSG_LEN(0)) / sizeof(int);
		memcpy(fds->at, CMSG_DATA(rights), fds->count * sizeof(int));
	}
	return got;
}

void descriptors_close(struct descriptors *fds)
{
	while (fds->count > 0) {
		close(fds->at[--fds->count]);
	}
}

bool descriptors_write(int fd, struct bytes data, off_t offset)
{
	for (size_t done = 0; done < data.size;) {
		ssize_t put =
			offset < 0
				? write(fd, data.data + done, data.size - done)
				: pwrite(fd, data.data + done, data.size - done,
					 offset + (off_t)done);

		if (put < 0 && errno != EINTR) {
			return false;
		}
		done += put > 0 ? (size_t)put : 0;
	}
	return true;
}

bool descriptors_occupy_standard(int flags)
{
	for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
		if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", flags) < 0) {
			return false;
		}
	}
	return true;
}

void descriptors_close_one(int *fd)
{
	int error = errno;

	if (*fd >= 0) {
		close(*fd);
	}
	*fd = -1;
	errno = error;
}

void descriptors_close_others(int first,
			      bool (*is_kept)(int fd, const void *context),
			      const void *context)
{
	struct proc_list all;

	proc_list_open(&all, PROC_SELF, "fd");
	while (proc_list_next(&all)) {
		int fd = all.number;

		if (fd < first || fd == all.fd) {
			continue;
		}
		if (is_kept(fd, context)) {
			(void)fcntl(fd, F_SETFD, FD_CLOEXEC);
		} else {
			(void)close(fd);
		}
	}
}
