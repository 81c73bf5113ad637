/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/guard/fd_store.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include "base/log.h"
#include "base/mem.h"
#include "fs/daemon/guard/config_copy.h"
#include "fs/daemon/guard/guard.h"
#include "fs/daemon/guard/sentry.h"
#include "fs/daemon/holder/holder_link.h"
#include "fs/daemon/holder/mount_facts.h"
#include "fs/daemon/holder/presence.h"
#include "fs/daemon/shutdown.h"
#include "fs/mount/cache/invalidate_process.h"
#include "fs/mount/kernel/copy_process.h"
#include "fs/mount/mountpoint/fuse_connection.h"
#include "fs/mount/serve/takeover.h"
#include "fs/status/local/mount_health.h"

static struct takeover_state_head *head_of(const struct fd_store *s)
{
	return takeover_state_head(s->takeover_state);
}

/* Did its last daemon or this one get it from a holder that keeps it over a stop? */
static bool is_kept(const struct fd_store *s)
{
	return s->takeover_state != nullptr && head_of(s)->holder[0] != '\0' &&
	       !holder_socket_is_unkept(head_of(s)->holder);
}

/* --- The guard and systemd ------------------------------------------------ */

static enum restarter find_restarter(const struct reexec *r)
{
	if (r->guard >= 0) {
		return RESTARTER_GUARD;
	}
	return getenv("NOTIFY_SOCKET") != nullptr ? RESTARTER_SYSTEMD
						  : RESTARTER_NOBODY;
}

void fd_store_forked(struct fd_store *s)
{
	s->restarter = find_restarter(s->reexec);
}

static bool has_lost_guard(const struct fd_store *s)
{
	struct pollfd guard = {.fd = s->reexec->guard};

	return poll(&guard, 1, 0) == 1 && (guard.revents & POLLHUP) != 0;
}

bool fd_store_allows_successor(const struct fd_store *s)
{
	return s->options->keeps_mount ||
	       (s->restarter != RESTARTER_NOBODY && !has_lost_guard(s));
}

struct descriptors fd_store_descriptors(const struct fd_store *s)
{
	if (s->link != nullptr && s->options->keeps_mount) {
		return holder_link_descriptors(s->link);
	}
	if (s->takeover_state == nullptr) {
		return (struct descriptors){};
	}
	return (struct descriptors){REEXEC_STORED_COUNT,
				    {s->device,
				     takeover_state_fd(s->takeover_state)}};
}

struct descriptors fd_store_passed_on(const struct fd_store *s)
{
	return is_kept(s) ? (struct descriptors){} : fd_store_descriptors(s);
}

static void remove_stored(const struct fd_store *s, char message)
{
	if (s->restarter == RESTARTER_GUARD) {
		(void)descriptors_send(s->reexec->guard, bytes_of(&message, 1),
				       &(struct descriptors){});
	} else {
		(void)sd_notify(0,
				"FDSTOREREMOVE=1\nFDNAME=" REEXEC_DEVICE_NAME);
		(void)sd_notify(
			0,
			"FDSTOREREMOVE=1\nFDNAME=" REEXEC_TAKEOVER_STATE_NAME);
	}
}

/* This is the time for the start of an upgrade. A guard of 1.0.0 also applies it after a crash,
 * and then gives up a mount that is not kept. */
static uint32_t successor_ms(const struct fd_store *s, bool upgrades)
{
	const struct options *o = s->options;

	return !o->keeps_mount && (o->is_hard || !upgrades)
		       ? MAX(o->timeout_ms, LIMIT_HARD_ABSENCE_MS)
		       : o->timeout_ms;
}

static void send_to_guard(const struct fd_store *s, char message, bool upgrades)
{
	struct descriptors stored = fd_store_passed_on(s);
	CLEANUP(buffer_deinit) struct buffer text = {};

	buffer_printf(&text, "%c%u %s", message, successor_ms(s, upgrades),
		      s->reexec->program);
	if (!descriptors_send(s->reexec->guard, buffer_bytes(&text), &stored)) {
		log_warn("the guard has exited: nothing restarts this daemon");
	}
}

/* The device comes last, so that it is never stored without its takeover state.
 * systemd does not poll it, because every request would wake systemd. */
static void send_to_systemd(const struct fd_store *s)
{
	struct descriptors stored = fd_store_descriptors(s);

	remove_stored(s, GUARD_STARTED);
	(void)sd_pid_notify_with_fds(
		0, 0, "FDSTORE=1\nFDPOLL=0\nFDNAME=" REEXEC_TAKEOVER_STATE_NAME,
		&stored.at[REEXEC_TAKEOVER_STATE], 1);
	(void)sd_pid_notify_with_fds(
		0, 0, "FDSTORE=1\nFDPOLL=0\nFDNAME=" REEXEC_DEVICE_NAME,
		&stored.at[REEXEC_DEVICE], 1);
}

/* --- The configuration in force ------------------------------------------- */

static void remove_config_copy(void)
{
	(void)sd_notify(0, "FDSTOREREMOVE=1\nFDNAME=" REEXEC_CONFIG_NAME);
}

/* A guard shares one copy with all its daemons. systemd gets a new one. */
static void store_config_copy(const struct fd_store *s)
{
	struct bytes text = buffer_bytes(&s->options->config_text);
	int fd;

	if (s->restarter == RESTARTER_GUARD) {
		config_copy_write(s->reexec->config, text);
		return;
	}
	remove_config_copy();
	if (s->options->keeps_mount && (fd = config_copy_create()) >= 0) {
		config_copy_write(fd, text);
		(void)sd_pid_notify_with_fds(
			0, 0, "FDSTORE=1\nFDPOLL=0\nFDNAME=" REEXEC_CONFIG_NAME,
			&fd, 1);
		close(fd);
	}
}

static void record_config(const struct fd_store *s)
{
	uint32_t own = 0;
	uint32_t slot = 0;

	(void)takeover_state_add(s->takeover_state, TAKEOVER_STATE_CONFIG, &own,
				 bytes_of("", 0),
				 buffer_bytes(&s->options->config_text));
	while (takeover_state_next(s->takeover_state, TAKEOVER_STATE_CONFIG,
				   &slot) != nullptr) {
		if (slot != own) {
			takeover_state_remove(s->takeover_state,
					      TAKEOVER_STATE_CONFIG, slot);
		}
	}
}

void fd_store_load_config(const struct reexec *r, struct options *o)
{
	bool has_crashed = r->stored.count > 0 && r->cause != REEXEC_UPGRADE;
	int fd = has_crashed ? dup(r->stored.at[REEXEC_TAKEOVER_STATE]) : -1;
	struct takeover_state *takeover_state =
		fd >= 0 ? takeover_state_open(fd) : nullptr;
	uint32_t slot = 0;

	if (takeover_state != nullptr) {
		o->has_config_text = takeover_state_next(takeover_state,
							 TAKEOVER_STATE_CONFIG,
							 &slot) != nullptr;
		if (o->has_config_text) {
			takeover_state_attachment(takeover_state,
						  TAKEOVER_STATE_CONFIG, slot,
						  &o->config_text);
		}
		takeover_state_close(takeover_state);
	} else if (fd >= 0) {
		close(fd);
	} else if (r->cause != REEXEC_UPGRADE) {
		o->has_config_text =
			config_copy_read(r->config, &o->config_text);
	}
}

/* --- The mount of the previous daemon ------------------------------------- */

/* A guard or a sentry of 1.0.0 answers the kernel while a successor is slow to load. It has a
 * record lock meanwhile, and stops when unserved_ms is set. */
static bool await_device(const struct fd_store *s)
{
	uint64_t until_ms = clock_ms() + s->options->timeout_ms;
	struct flock found = {.l_type = F_WRLCK};

	if (head_of(s)->unserved_ms == 0) {
		head_of(s)->unserved_ms = clock_ms();
	}
	while (fcntl(takeover_state_fd(s->takeover_state), F_GETLK, &found) ==
		       0 &&
	       found.l_type != F_UNLCK && clock_ms() < until_ms) {
		(void)poll(nullptr, 0, 1);
	}
	head_of(s)->unrecorded &= ~TAKEOVER_STATE_HAS_READER;
	return found.l_type == F_UNLCK;
}

static const char *find_obstacle(const struct fd_store *s)
{
	const struct options *o = s->options;
	const struct takeover_state_head *head = head_of(s);

	if (o->no_mount || strcmp(head->mountpoint, o->mountpoint) != 0 ||
	    strcmp(head->data, o->data) != 0) {
		return "the mount point or the data directory has changed";
	}
	if (!await_device(s)) {
		return "the process that answers its calls is frozen";
	}
	return takeover_obstacle(s->takeover_state, s->device);
}

static void give_up(const struct fd_store *s, const char *why)
{
	log_error("cannot take over the mount: %s; programs that use it get "
		  "errors until they open their files again",
		  why);
	if (s->takeover_state != nullptr) {
		takeover_abort(s->takeover_state, s->device);
		(void)!presence_end(takeover_state_fd(s->takeover_state));
	}
	remove_stored(s, GUARD_STARTED);
}

/* A successor continues it, although a failed start has cost the descriptors. A daemon that
 * a user or systemd starts anew may have other options, so it wants a mount of its own. */
static bool finds_unkept_mount(struct fd_store *s,
			       const struct mount_table_mount *top)
{
	CLEANUP(mem_release) char *path = holder_socket_unkept(top);

	if (s->reexec->cause == REEXEC_FIRST) {
		holder_link_evict(path);
	} else if (holder_link_is_possible(path)) {
		snprintf(s->found_holder, sizeof s->found_holder, "%s", path);
		s->takes_over = true;
	}
	return s->found_holder[0] != '\0';
}

/* Without descriptors, only a holder can have a mount for this daemon. False: a
 * user has unmounted it since the previous daemon crashed. */
static bool inherit_nothing(struct fd_store *s)
{
	const struct reexec *r = s->reexec;
	const struct options *o = s->options;
	struct mount_table_mount top;
	bool is_mounted = !o->no_mount && mount_table_at(o->mountpoint, &top) &&
			  top.is_own;

	/* No caller waits in a mount, so the guard needs no deadline for this
	 * start. */
	if (r->cause == REEXEC_UPGRADE && s->restarter == RESTARTER_GUARD) {
		remove_stored(s, GUARD_STARTED);
	}
	if (is_mounted && finds_unkept_mount(s, &top)) {
		return true;
	}
	if (!o->keeps_mount) {
		s->takes_over =
			is_mounted && holder_link_is_possible(o->holder);
	} else if (r->cause == REEXEC_RESTART && !is_mounted &&
		   !holder_link_is_possible(o->holder)) {
		remove_stored(s, GUARD_EXITING);
		return false;
	}
	return true;
}

bool fd_store_inherit(struct fd_store *s, struct reexec *r,
		      const struct options *o)
{
	const char *obstacle;

	*s = (struct fd_store){.reexec = r,
			       .options = o,
			       .restarter = find_restarter(r),
			       .takes_over = o->keeps_mount};
	if (r->stored.count == 0) {
		return inherit_nothing(s);
	}
	s->takeover_state =
		takeover_state_open(r->stored.at[REEXEC_TAKEOVER_STATE]);
	if (s->takeover_state == nullptr) {
		give_up(s, "the last daemon was of another release");
		descriptors_close(&r->stored);
		return true;
	}
	s->device = r->stored.at[REEXEC_DEVICE];
	r->stored.count = 0;
	if (r->cause != REEXEC_FIRST &&
	    takeover_is_unmounted(s->takeover_state)) {
		remove_stored(s, GUARD_EXITING);
		return false;
	}
	obstacle = is_kept(s) ? nullptr : find_obstacle(s);
	if (obstacle != nullptr) {
		give_up(s, obstacle);
		takeover_state_close(s->takeover_state);
		close(s->device);
		s->takeover_state = nullptr;
		s->device = 0;
		return true;
	}
	s->takes_over = true;
	s->has_inherited = !is_kept(s);
	return true;
}

/* The flag of a daemon that was stopped is not for one that a user starts. */
void fd_store_yield_to_holder(const struct fd_store *s)
{
	if (s->reexec->cause == REEXEC_FIRST && !s->has_inherited) {
		head_of(s)->is_told_to_end = false;
	}
	head_of(s)->serving_generation++;
	if (s->restarter == RESTARTER_GUARD) {
		send_to_guard(s, GUARD_STARTED, false);
	} else if (is_kept(s)) {
		remove_stored(s, GUARD_STARTED);
	}
}

/* --- Start and end -------------------------------------------------------- */

static void create_takeover_state(struct fd_store *s)
{
	struct takeover_state_head *head;

	s->takeover_state = takeover_state_create();
	if (s->takeover_state == nullptr) {
		log_warn("the mount will not outlive this daemon, because a "
			 "file in memory cannot be made: %s; see ulimit -f and "
			 "-v",
			 strerror(errno));
		return;
	}
	head = head_of(s);
	mount_facts_record(head, s->options);
	snprintf(head->data, sizeof head->data, "%s", s->options->data);
}

/* The kernel sends no signal for a guard that has exited already. */
static void end_with_guard(const struct fd_store *s)
{
	(void)prctl(PR_SET_PDEATHSIG, SHUTDOWN_SIGNAL);
	if (has_lost_guard(s)) {
		(void)kill(getpid(), SHUTDOWN_SIGNAL);
	}
}

/* Even without a quorum, the mount should be served before the holder fails its calls. But a
 * late successor needs time to learn what has become of the interrupted changes. */
static uint64_t resume_deadline_ms(const struct fd_store *s)
{
	uint64_t timeout_ms = s->options->timeout_ms;
	uint64_t since_ms = head_of(s)->unserved_ms;

	if (clock_ms() > since_ms + timeout_ms / 2) {
		since_ms = clock_ms();
	}
	return since_ms + timeout_ms - timeout_ms / 10;
}

struct kv_session_resume fd_store_begin(struct fd_store *s)
{
	struct kv_session_resume resume = {};
	const struct options *o = s->options;

	if (s->restarter == RESTARTER_GUARD && o->foreground) {
		/* The caller knows only the process id of the guard. */
		end_with_guard(s);
	}
	if (!s->takes_over && !o->no_mount &&
	    (s->restarter != RESTARTER_NOBODY || o->auto_unmount)) {
		create_takeover_state(s);
	}
	if (s->takeover_state != nullptr) {
		resume.resume_point = &head_of(s)->resume_point;
		shutdown_set_signal_flag(&head_of(s)->is_told_to_end);
	}
	if (!o->no_mount) {
		invalidate_process_start(o->mountpoint);
		copy_process_start(FUSE_CONNECTION_WAITER);
		s->sentry = sentry_start(o->mountpoint);
		mount_health_watch(MOUNT_HEALTH_NO_SENTRY, s->sentry);
	}
	if (s->takes_over) {
		holder_link_start(s->link);
		resume.deadline_ms = resume_deadline_ms(s);
		takeover_list_saved_results(s->takeover_state, &resume,
					    &s->saved_results);
		resume.kept_session = head_of(s)->kept_session;
	}
	return resume;
}

void fd_store_announce(struct fd_store *s)
{
	if (s->restarter == RESTARTER_GUARD && !s->is_announced) {
		send_to_guard(s, GUARD_SERVING, false);
	}
	s->is_announced = true;
}

void fd_store_put(struct fd_store *s)
{
	if (s->takeover_state != nullptr) {
		record_config(s);
		store_config_copy(s);
		head_of(s)->unserved_ms = 0;
		if (head_of(s)->is_told_to_end) {
			shutdown_begin();
		}
	}
	s->is_stored = true;
	if (s->restarter == RESTARTER_GUARD) {
		send_to_guard(s, GUARD_SERVING, false);
	} else if (s->restarter == RESTARTER_SYSTEMD && !s->has_inherited &&
		   fd_store_passed_on(s).count > 0) {
		send_to_systemd(s);
	}
	while (fd_store_allows_successor(s) &&
	       waitpid(-1, nullptr, WNOHANG) > 0) {
		/* Reap the children that the program had before an upgrade. */
	}
}

void fd_store_expect_successor(const struct fd_store *s, bool expects)
{
	if (s->restarter != RESTARTER_GUARD) {
		return;
	}
	send_to_guard(s, GUARD_SERVING, expects); /* only this sets the time */
	if (expects) {
		send_to_guard(s, GUARD_UPGRADING, true);
	}
}

void fd_store_remove(const struct fd_store *s)
{
	remove_stored(s, GUARD_EXITING);
	remove_config_copy();
	if (s->link != nullptr) {
		holder_link_expect_nobody(s->link);
	}
	(void)sd_notify(0, "STOPPING=1");
}

void fd_store_end(struct fd_store *s)
{
	if (s->reexec != nullptr && s->reexec->config >= 0) {
		remove_config_copy(); /* a start that has failed is no crash */
	}
	buffer_deinit(&s->saved_results);
	holder_link_close(s->link);
	copy_process_stop();
	if (invalidate_process_stop()) {
		sentry_stop(s->sentry);
	}
	shutdown_set_signal_flag(nullptr);
	if (s->takeover_state != nullptr) {
		takeover_state_close(s->takeover_state);
	}
}
