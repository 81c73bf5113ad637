/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/serve/kernel_session.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/status.h"
#include "fs/mount/kernel/fuse_device.h"
#include "fs/mount/mountpoint/mount_point.h"
#include "fs/mount/mountpoint/user_options.h"
#include "fs/mount/ops/ops.h"
#include "fs/mount/serve/init.h"

/* --- libfuse's messages --------------------------------------------------- */

/* Collects what libfuse logs while mounting. It logs one line in several
 * pieces. */
static thread_local struct buffer *captured;

[[gnu::format(printf, 2, 0)]]
static void on_fuse_log(enum fuse_log_level level, const char *format,
			va_list args)
{
	char piece[512];

	vsnprintf(piece, sizeof piece, format, args);
	if (captured != nullptr) {
		buffer_printf(captured, "%s", piece);
		return;
	}
	piece[strcspn(piece, "\n")] = '\0';
	if (level >= FUSE_LOG_INFO) {
		log_debug("%s", piece);
	} else {
		log_warn("%s", piece);
	}
}

/* Append what libfuse has logged, as one line. */
static void append_messages(struct buffer *problem,
			    const struct buffer *messages)
{
	size_t size = messages->size;

	while (size > 0 && messages->data[size - 1] == '\n') {
		size--;
	}
	for (size_t i = 0; i < size; i++) {
		if (messages->data[i] == '\n') {
			buffer_printf(problem, "; ");
		} else {
			buffer_append(problem, messages->data + i, 1);
		}
	}
}

/* --- Opening -------------------------------------------------------------- */

/* Escape commas, which would end the option. */
static void append_escaped(struct buffer *out, const char *text)
{
	for (; *text != '\0'; text++) {
		buffer_printf(out, "%s%c",
			      *text == ',' || *text == '\\' ? "\\" : "", *text);
	}
}

static struct fuse_session *session_new(struct mount *m)
{
	const struct mount_config *config = &m->config;
	CLEANUP(buffer_deinit) struct buffer options = {};
	struct fuse_args args = FUSE_ARGS_INIT(0, nullptr);
	struct fuse_session *session = nullptr;

	buffer_printf(&options, "default_permissions,subtype=raftfs,fsname=");
	append_escaped(&options, config->source);
	if (geteuid() == 0) {
		buffer_printf(&options, ",allow_other");
	}
	if (config->options != nullptr) {
		buffer_printf(&options, ",%s", config->options);
	}
	if (config->debug) {
		buffer_printf(&options, ",debug");
	}
	if (fuse_opt_add_arg(&args, "raftfs") == 0 &&
	    fuse_opt_add_arg(&args, "-o") == 0 &&
	    fuse_opt_add_arg(&args, buffer_text(&options)) == 0) {
		session = fuse_session_new(&args, &ops_table, sizeof ops_table,
					   m);
	}
	fuse_opt_free_args(&args);
	return session;
}

static bool has_selinux(void)
{
	return access("/sys/fs/selinux/enforce", F_OK) == 0;
}

int mount_prepare(const struct mount_config *config, struct buffer *problem)
{
	const struct mount_user user = {
		.is_root = geteuid() == 0,
		.has_selinux = has_selinux(),
		.fuse_conf = "/etc/fuse.conf",
	};
	struct mount probe = {.config = *config};
	CLEANUP(buffer_deinit) struct buffer messages = {};
	struct fuse_session *session;
	int rc = user_options_check(&user, config->options, problem);

	if (rc != 0) {
		return rc;
	}
	captured = &messages;
	fuse_set_log_func(on_fuse_log);
	session = session_new(&probe);
	captured = nullptr;
	if (session != nullptr) {
		fuse_session_destroy(session);
	} else {
		buffer_printf(problem, "libfuse refuses the options: ");
		append_messages(problem, &messages);
		rc = STATUS_INVALID;
	}
	return rc == 0 ? mount_point_prepare(config->mountpoint,
					     config->timeout_ms, problem)
		       : rc;
}

/* libfuse takes a path in /dev/fd as a device that is already mounted, and does not open it. */
static int adopt_device(struct fuse_session *session, int device)
{
	int copy = fcntl(device, F_DUPFD_CLOEXEC, 3);
	char path[32];

	if (copy < 0) {
		return -1;
	}
	snprintf(path, sizeof path, "/dev/fd/%d", copy);
	if (fuse_session_mount(session, path) != 0) {
		close(copy);
		return -1;
	}
	return 0;
}

/* Return a descriptor that libfuse does not know, or -1 with errno set. */
static int connect_device(struct fuse_session *session,
			  const struct mount_config *config)
{
	int device = config->inherited_device;

	if (device != 0) {
		return adopt_device(session, device) == 0 ? device : -1;
	}
	if (fuse_session_mount(session, config->mountpoint) != 0) {
		return -1;
	}
	device = fcntl(fuse_session_fd(session), F_DUPFD_CLOEXEC, 3);
	if (device < 0) {
		int error = errno;

		fuse_session_unmount(session);
		errno = error;
	}
	return device;
}

/* Create the session and mount it. problem: one line, from libfuse or errno. */
static int mount_now(struct mount *m, struct buffer *problem)
{
	CLEANUP(buffer_deinit) struct buffer messages = {};
	int rc = 0;

	captured = &messages;
	fuse_set_log_func(on_fuse_log);
	m->common.session = session_new(m);
	m->common.device =
		m->common.session == nullptr
			? -1
			: connect_device(m->common.session, &m->config);
	if (m->common.device < 0) {
		int error = errno;

		rc = error == EPERM || error == EACCES ? STATUS_DENIED
						       : STATUS_IO;
		buffer_printf(problem,
			      "mounting at %s failed: ", m->config.mountpoint);
		if (messages.size > 0) {
			append_messages(problem, &messages);
		} else {
			buffer_printf(problem, "%s", strerror(error));
		}
	}
	captured = nullptr;
	return rc;
}

static void watch_mount_point(struct mount *m)
{
	struct takeover_state *state = m->config.takeover_state;

	if (m->config.inherited_device != 0) {
		mount_table_watch_again(&m->common.watch,
					&takeover_state_head(state)->mount);
		return;
	}
	mount_table_watch(&m->common.watch, m->config.mountpoint);
	if (state != nullptr) {
		takeover_state_head(state)->mount = m->common.watch.mount;
	}
}

int kernel_session_open(struct mount *m, struct buffer *problem)
{
	int rc;

	m->has_selinux = has_selinux();
	m->null_fd = open("/dev/null", O_WRONLY | O_CLOEXEC);
	if (m->null_fd < 0) {
		buffer_printf(problem, "opening /dev/null failed: %s",
			      strerror(errno));
		return STATUS_IO;
	}
	rc = mount_now(m, problem);
	if (rc == 0) {
		watch_mount_point(m);
		return 0;
	}
	if (m->common.session != nullptr) {
		fuse_session_destroy(m->common.session);
	}
	close(m->null_fd);
	return rc;
}

/* --- Closing -------------------------------------------------------------- */

/* Other threads may be replying. A request whose reply was dropped must keep its record, and a
 * reply whose effects were not recorded must not arrive. So no thread may see one step without
 * the other. */
void kernel_session_leave(struct mount *m)
{
	takeover_state_begin_freeze(m->config.takeover_state);
	if (dup3(m->null_fd, fuse_session_fd(m->common.session), O_CLOEXEC) <
	    0) {
		log_fatal("leaving the mount to the next daemon failed: %s",
			  strerror(errno));
	}
	takeover_state_freeze(m->config.takeover_state);
}

/* libfuse unmounts by path, whatever is mounted there by now, unless the device
 * reports that its mount is gone (POLLERR). The device does not report that
 * while copies of the mount exist. So it is replaced by a pipe without a
 * reader, which does. That also closes the device, and thus ends the copies. */
static void disconnect_device(struct mount *m)
{
	int ends[2];

	if (pipe2(ends, O_CLOEXEC) == 0) {
		close(ends[0]);
		(void)dup3(ends[1], fuse_session_fd(m->common.session),
			   O_CLOEXEC);
		close(ends[1]);
	}
}

static void end_session(struct mount *m)
{
	fuse_session_unmount(m->common.session);
	fuse_session_destroy(m->common.session);
	close(m->null_fd);
	mount_table_unwatch(&m->common.watch);
}

void kernel_session_close(struct mount *m)
{
	close(m->common.device);
	if (mount_has_left(&m->common) ||
	    mount_table_is_gone(&m->common.watch)) {
		disconnect_device(m);
	} else if (m->config.inherited_device != 0) {
		disconnect_device(m); /* libfuse does not know this mount */
		(void)mount_point_detach(m->config.mountpoint);
	}
	end_session(m);
}

/* --- Mounting for a later daemon ------------------------------------------ */

/* INIT is the first request, and the kernel has sent it during the mount. */
static int answer_init(struct mount *m)
{
	CLEANUP(mem_release) void *inbox =
		mem_alloc(TAKEOVER_STATE_INBOX_BYTES);
	ssize_t size;
	int rc;

	do {
		size = fuse_device_receive(mount_device(m), inbox,
					   TAKEOVER_STATE_INBOX_BYTES);
	} while (size == -EINTR);
	if (size > 0) {
		struct bytes request = bytes_of(inbox, (size_t)size);

		(void)pending_begin(m->config.takeover_state, request);
		rc = init_answer(m, request);
	} else {
		rc = size == 0 ? -ENODEV : (int)size;
	}
	return rc;
}

int mount_hold(const struct mount_config *config, int *device,
	       struct buffer *problem)
{
	struct mount m = {.config = *config,
			  .common = {.config = &m.config, .watch.fd = -1}};
	int rc = mount_prepare(config, problem);

	if (rc == 0) {
		covered_dir_measure(
			config->mountpoint,
			&takeover_state_head(config->takeover_state)->covered,
			nullptr);
		rc = kernel_session_open(&m, problem);
	}
	if (rc != 0) {
		return rc;
	}
	rc = answer_init(&m);
	if (rc != 0) {
		buffer_printf(problem, "mounting at %s failed: %s",
			      config->mountpoint, strerror(-rc));
		kernel_session_close(&m);
		return STATUS_IO;
	}
	*device = mount_device(&m);
	disconnect_device(&m);
	end_session(&m);
	return 0;
}
