/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/holder/kept_mount.h"

#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/status.h"
#include "fs/daemon/hard_mount.h"
#include "fs/daemon/holder/holder_link.h"
#include "fs/daemon/holder/holder_socket.h"
#include "fs/daemon/holder/mount_facts.h"
#include "fs/daemon/shutdown.h"
#include "fs/mount/serve/takeover.h"
#include "fs/status/local/mount_health.h"

static void record_holder(const struct fd_store *s, const char *path)
{
	struct takeover_state_head *head =
		takeover_state_head(s->takeover_state);

	snprintf(head->holder, sizeof head->holder, "%s", path);
}

/* Use copies of the link's descriptors, in place of those so far. kv may be
 * nullptr. */
static int open_descriptors(struct fd_store *s, struct kv *kv,
			    struct buffer *problem)
{
	struct descriptors mount = holder_link_descriptors(s->link);
	int fd = fcntl(mount.at[REEXEC_TAKEOVER_STATE], F_DUPFD_CLOEXEC, 0);
	struct takeover_state *state = takeover_state_open(fd);

	if (state == nullptr) {
		close(fd);
		return status_invalid(problem,
				      "the mount at %s is of a release that "
				      "this one cannot take over; unmount it",
				      s->options->mountpoint);
	}
	if (kv != nullptr) {
		kv_restart_resume_point(
			kv, &takeover_state_head(state)->resume_point);
		shutdown_set_signal_flag(
			&takeover_state_head(state)->is_told_to_end);
	}
	if (s->takeover_state != nullptr) {
		takeover_state_close(s->takeover_state);
		close(s->device);
	}
	s->takeover_state = state;
	s->device = fcntl(mount.at[REEXEC_DEVICE], F_DUPFD_CLOEXEC, 0);
	return 0;
}

/* The mount has another id in each mount namespace. A daemon that follows
 * another without a stop accepts it anywhere, because it may have been moved. */
static int find_mount(const struct fd_store *s, struct buffer *problem)
{
	struct takeover_state_head *head =
		takeover_state_head(s->takeover_state);
	struct mount_table_mount top;

	if (mount_table_at(s->options->mountpoint, &top) &&
	    strcmp(top.device, head->mount.device) == 0) {
		head->mount.id = top.id;
	} else if ((s->reexec->cause == REEXEC_FIRST && !s->has_inherited) ||
		   takeover_is_unmounted(s->takeover_state)) {
		return status_invalid(
			problem,
			"the holder at %s keeps a mount that is not at %s; in "
			"a container, share the directory above it with "
			"rshared; otherwise stop that holder",
			holder_link_path(s->link), s->options->mountpoint);
	}
	return 0;
}

static int renew(struct fd_store *s, struct kv *kv, const char *why,
		 struct buffer *problem)
{
	int rc;

	log_warn("mounting again: %s; programs that use the old mount get "
		 "errors, and its bind mounts must be made again",
		 why);
	s->has_renewed = true;
	s->has_inherited = false;
	rc = holder_link_renew(s->link, problem);
	if (rc == 0) {
		rc = open_descriptors(s, kv, problem);
		record_holder(s, holder_link_path(s->link));
	}
	return rc == 0 ? find_mount(s, problem) : rc;
}

/* Return the socket of the holder that the options ask for; mem_free() it. */
static char *wanted_holder(const struct fd_store *s)
{
	return s->options->keeps_mount || s->takeover_state == nullptr
		       ? mem_strdup(s->options->holder)
		       : holder_socket_unkept(
				 &takeover_state_head(s->takeover_state)
					  ->mount);
}

/* The last daemon's holder answers, even if an upgrade has changed the options. */
static void make_link(struct fd_store *s)
{
	CLEANUP(mem_release) char *wanted = wanted_holder(s);
	const char *previous =
		s->takeover_state != nullptr
			? takeover_state_head(s->takeover_state)->holder
			: s->found_holder;

	s->link = holder_link_new(&(struct holder_link_config){
		.options = s->options,
		.socket = previous[0] != '\0' ? previous : wanted,
		.had_holder = previous[0] != '\0',
		.mount = fd_store_descriptors(s),
		.role = {.auto_unmount = s->options->auto_unmount,
			 .has_restarter = s->restarter != RESTARTER_NOBODY,
			 .guard = s->reexec->guard},
		.serves = !s->takes_over && !s->options->lacks_disk});
}

static int refuse_obstacle(const struct fd_store *s, struct buffer *problem)
{
	const char *obstacle = takeover_obstacle(s->takeover_state, s->device);

	return obstacle == nullptr
		       ? 0
		       : status_invalid(problem,
					"cannot take over the mount "
					"at %s: %s",
					s->options->mountpoint, obstacle);
}

int kept_mount_claim(struct fd_store *s, struct buffer *problem)
{
	const char *obstacle;
	int rc;

	make_link(s);
	rc = holder_link_await(s->link, problem);
	if (rc != 0) {
		holder_link_close(s->link);
		s->link = nullptr;
	}
	if (rc == 0 && s->takeover_state == nullptr) {
		rc = open_descriptors(s, nullptr, problem);
	}
	if (rc == 0) {
		rc = find_mount(s, problem);
	}
	if (rc != 0) {
		return rc;
	}
	obstacle = takeover_obstacle(s->takeover_state, s->device);
	if (obstacle != nullptr &&
	    (rc = renew(s, nullptr, obstacle, problem)) != 0) {
		return rc;
	}
	record_holder(s, holder_link_path(s->link));
	fd_store_yield_to_holder(s);
	return refuse_obstacle(s, problem);
}

int kept_mount_renew(struct fd_store *s, struct kv *kv, struct buffer *problem)
{
	return renew(s, kv,
		     "the mount has shown another cluster, or a later state of "
		     "this one",
		     problem);
}

void kept_mount_postpone(const struct fd_store *s)
{
	struct takeover_state_head *head =
		takeover_state_head(s->takeover_state);

	if (!hard_mount_is_on()) {
		head->is_hard = false;
	} else if (head->is_hard) {
		head->unserved_ms = clock_ms();
	}
}

int kept_mount_take(struct fd_store *s, struct kv *kv, struct buffer *problem)
{
	const struct options *o = s->options;
	struct takeover_state_head *head =
		takeover_state_head(s->takeover_state);
	CLEANUP(mem_release) char *wanted = wanted_holder(s);
	int rc;

	kv_await_saved_results(kv);
	rc = holder_link_take_device(s->link, wanted, problem);
	if (rc != 0) {
		return rc;
	}
	/* The holder of a mount that is not kept records itself, if it runs (presence.h). */
	if (o->keeps_mount || strcmp(head->holder, wanted) != 0) {
		record_holder(s, o->keeps_mount ? wanted : "");
	}
	if (o->keeps_mount) {
		holder_link_start(s->link);
	}
	if (head->has_failed_requests && s->has_inherited) {
		log_warn("calls have failed, because the start has taken "
			 "longer than --timeout");
	}
	snprintf(head->mountpoint, sizeof head->mountpoint, "%s",
		 o->mountpoint);
	snprintf(head->data, sizeof head->data, "%s", o->data);
	if (mount_facts_have_other_options(head, o)) {
		mount_health_warn(MOUNT_HEALTH_OTHER_OPTIONS);
	}
	return 0;
}

/* The thread goes on trying if there is no holder, and logs why. */
void kept_mount_serve(struct fd_store *s, int device)
{
	CLEANUP(buffer_deinit) struct buffer ignored = {};

	s->device = device;
	if (s->takeover_state == nullptr || s->options->keeps_mount) {
		return;
	}
	if (s->link == nullptr) {
		make_link(s);
	}
	(void)!holder_link_await(s->link, &ignored);
	holder_link_start(s->link);
}

/* If the mount is gone only from this mount namespace, the holder keeps it. */
bool kept_mount_stays(const struct fd_store *s)
{
	struct pollfd device = {.fd = s->device};

	return s->link != nullptr &&
	       holder_link_stop(s->link, s->takeover_state) &&
	       !(poll(&device, 1, 0) > 0 &&
		 takeover_is_unmounted(s->takeover_state));
}

/* The holder may have exited or been replaced since kept_mount_stays(). */
void kept_mount_release(const struct fd_store *s)
{
	if (s->link != nullptr) {
		(void)holder_link_stop(s->link, s->takeover_state);
		holder_link_release(s->link);
	}
}
