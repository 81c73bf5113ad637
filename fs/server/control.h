/* SPDX-License-Identifier: Apache-2.0 */
/* control.h - serves the commands of raftfsctl on a Unix socket.
 *
 * So raftfsctl needs no mount. The socket carries the messages of control.proto
 * in frames (base/frame.h), and a connection has one request at a time. It is
 * served by a thread of its own (libuv), which never blocks and leaves the work
 * to further threads. The commands are in commands/. Those on files also come through the
 * mount (fs/control/tunnel.h). */
#ifndef FS_SERVER_CONTROL_H
#define FS_SERVER_CONTROL_H

#include <sys/types.h>

#include "base/bytes.h"
#include "base/check.h"
#include "fs/tree/tree.h"
#include "kv/kv.h"

/* A successful upgrade is not answered: it closes the connection. raftfsctl then
 * asks the new program to confirm it, by the same command with one argument. */
struct control_upgrade {
	const char *program; /* "": the present one; lent until done() */
	bool only_confirms;
	/* Called once, on any thread. text: a line for the user. */
	void (*done)(void *context, int status, const char *text);
	void *context;
};

/* A process uses an absolute path in the tree. */
struct control_use {
	pid_t process;
	uint32_t uid;
	const char *path;
};

struct control_config {
	struct kv *kv;	    /* lent until control_stop() */
	const char *socket; /* path; gets mode 0600 and replaces a stale one */
	const char *mountpoint; /* lent like kv; nullptr: there is none */
	enum kv_reads reads;
	uint32_t timeout_ms;
	/* How many connections may be open, at least 8; 0: any number. */
	size_t descriptors_max;
	/* Must not block. nullptr: upgrades are refused. */
	void (*upgrade)(void *context, const struct control_upgrade *request);
	void *context;
	/* Get the fence of the process that sends a command. It gets `callers`.
	 * nullptr: no process has one. */
	void (*find_fence)(void *callers, pid_t process, uint32_t uid,
			   struct fs_caller_fence *fence);
	void *callers;
	/* For outage_guard.h; both get `old_reads`, and may be nullptr. The second returns 0,
	 * the errno of a refusal, or EAGAIN if it cannot tell yet. */
	void (*note_read)(void *old_reads, struct control_use use,
			  struct kv_reader *state, bool has_content,
			  bool is_old);
	int (*check_change)(void *old_reads, struct control_use use,
			    bool removes);
	void *old_reads;
};

struct control;
struct visitor;

/* STATUS_IO, STATUS_DENIED, STATUS_INVALID (the path is too long for a socket).
 * problem: one line. */
[[nodiscard]] int control_start(const struct control_config *config,
				struct control **result,
				struct buffer *problem);
/* Serve one command for the other end of this socket, within the scope of the visitor. Both are
 * given. Any thread, before control_stop(). */
void control_serve_tunnel(void *control, int fd, struct visitor *visitor);
void control_stop(struct control *control); /* removes the socket; blocks */

#endif
