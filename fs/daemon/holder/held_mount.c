/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/holder/held_mount.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/os/subprocess.h"
#include "base/status.h"
#include "fs/daemon/guard/reexec.h"
#include "fs/daemon/holder/mount_facts.h"
#include "fs/daemon/options/path.h"
#include "fs/mount/mountpoint/mount_point.h"
#include "fs/mount/mountpoint/mount_swap.h"
#include "fs/mount/serve/takeover.h"

enum { PROBE_MS = 200, VERDICT_MS = 1000 };

static void watch(struct held_mount *m)
{
	mount_table_watch_again(&m->watch,
				&takeover_state_head(m->state)->mount);
}

static bool has_own_mount(const char *mountpoint)
{
	struct mount_table_mount top;

	return mount_table_at(mountpoint, &top) && top.is_own;
}

/* --- Mounting ------------------------------------------------------------- */

static int mount_at(struct held_mount *m, const char *place,
		    const struct options *o, struct buffer *problem)
{
	struct mount_config config = {
		.mountpoint = place,
		.source = o->source,
		.options = o->fuse_options,
		.takeover_state = takeover_state_create(),
	};
	int rc;

	if (config.takeover_state == nullptr) {
		buffer_printf(problem,
			      "the mount cannot be kept, because a file in "
			      "memory cannot be made: %s; see ulimit -f and -v",
			      strerror(errno));
		return STATUS_DENIED;
	}
	mount_facts_record(takeover_state_head(config.takeover_state), o);
	rc = mount_hold(&config, &m->device, problem);
	if (rc != 0) {
		takeover_state_close(config.takeover_state);
		return rc;
	}
	m->state = config.takeover_state;
	watch(m);
	return 0;
}

/* Mount beside the socket, and move that mount into the place of the dead one.
 * False: that is not possible here. */
static bool replace_dead_mount(struct held_mount *m, const struct options *o)
{
	CLEANUP(mem_release) char *named = mem_printf("%s.new", o->holder);
	char *place = path_resolved(named);
	CLEANUP(buffer_deinit) struct buffer ignored = {};

	(void)mkdir(place, 0700);
	if (mount_at(m, place, o, &ignored) == 0) {
		struct takeover_state_head *head =
			takeover_state_head(m->state);

		covered_dir_measure_below(o->mountpoint, &head->covered);
		if (!mount_swap(place, o->mountpoint) ||
		    !mount_table_at(o->mountpoint, &head->mount)) {
			held_mount_close(m);
		}
	}
	(void)rmdir(place);
	mem_free(place);
	return m->state != nullptr;
}

int held_mount_make(struct held_mount *m, const struct options *o,
		    struct buffer *problem)
{
	int rc = 0;

	if (geteuid() != 0 || !mount_point_is_dead(o->mountpoint) ||
	    !replace_dead_mount(m, o)) {
		rc = mount_at(m, o->mountpoint, o, problem);
	}
	if (rc == 0) {
		log_info("mounted at %s", o->mountpoint);
	}
	return rc;
}

int held_mount_adopt(struct held_mount *m, struct descriptors *mount,
		     struct buffer *problem)
{
	int state = dup(mount->at[REEXEC_TAKEOVER_STATE]);

	m->state = takeover_state_open(state);
	if (m->state == nullptr) {
		close(state);
		return status_invalid(problem, "the mount is of a release that "
					       "the holder does not know");
	}
	m->device = dup(mount->at[REEXEC_DEVICE]);
	watch(m);
	if (held_mount_has_ended(m)) {
		held_mount_close(m);
		return status_invalid(problem,
				      "the holder does not see the mount");
	}
	descriptors_close(mount);
	log_info("adopted the mount");
	return 0;
}

static bool is_disconnected(const struct held_mount *m)
{
	struct pollfd device = {.fd = m->device};

	return poll(&device, 1, 0) > 0;
}

int held_mount_renew(struct held_mount *m, const struct options *o,
		     struct buffer *problem)
{
	takeover_abort(m->state, m->device);
	if (is_disconnected(m)) {
		held_mount_close(m);
	} else { /* a request to it would wait for this process */
		held_mount_remove(m, o);
	}
	return held_mount_make(m, o, problem);
}

/* --- The mount that is held ----------------------------------------------- */

/* Something else may be mounted at the mount point by now. */
void held_mount_remove(struct held_mount *m, const struct options *o)
{
	struct mount_table_mount top;

	if (m->state != nullptr && mount_table_at(o->mountpoint, &top) &&
	    strcmp(top.device, m->watch.mount.device) == 0 &&
	    mount_point_detach(o->mountpoint) != 0) {
		log_warn("cannot unmount; run: umount -l %s", o->mountpoint);
	}
	held_mount_close(m);
}

void held_mount_close(struct held_mount *m)
{
	if (m->state != nullptr) {
		mount_table_unwatch(&m->watch);
		takeover_state_close(m->state);
		close(m->device);
	}
	*m = (struct held_mount){};
}

struct descriptors held_mount_descriptors(const struct held_mount *m)
{
	if (m->state == nullptr) {
		return (struct descriptors){};
	}
	return (struct descriptors){REEXEC_STORED_COUNT,
				    {m->device, takeover_state_fd(m->state)}};
}

bool held_mount_is(const struct held_mount *m, const struct descriptors *mount)
{
	struct stat own, other;

	return fstat(takeover_state_fd(m->state), &own) == 0 &&
	       fstat(mount->at[REEXEC_TAKEOVER_STATE], &other) == 0 &&
	       own.st_dev == other.st_dev && own.st_ino == other.st_ino;
}

bool held_mount_has_ended(const struct held_mount *m)
{
	return is_disconnected(m) || mount_table_is_unused(&m->watch);
}

/* --- The mount of another process ----------------------------------------- */

static bool is_alive(const char *mountpoint)
{
	return has_own_mount(mountpoint) && !mount_point_is_dead(mountpoint);
}

static void probe(int socket, const void *mountpoint)
{
	struct pollfd closed = {.fd = socket, .events = POLLIN};
	bool was_alive = is_alive(mountpoint);

	if (send(socket, &was_alive, 1, MSG_NOSIGNAL) == 1 && was_alive) {
		while (poll(&closed, 1, PROBE_MS) == 0 &&
		       is_alive(mountpoint)) {
		}
	}
}

int held_mount_probe(const char *mountpoint)
{
	struct pollfd verdict = {.fd = -1, .events = POLLIN};
	bool was_alive;

	if (has_own_mount(mountpoint)) {
		verdict.fd =
			subprocess_start_detached(&(struct subprocess_task){
				"raftfs-probe", probe, mountpoint});
	}
	if (verdict.fd >= 0 && poll(&verdict, 1, VERDICT_MS) > 0 &&
	    recv(verdict.fd, &was_alive, 1, 0) == 1 && !was_alive) {
		close(verdict.fd);
		return -1;
	}
	return verdict.fd;
}
