/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/daemon/guard/fd_store.h"

#include <errno.h>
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
#include "base/thread.h"
#include "base/wait.h"
#include "fs/daemon/guard/config_copy.h"
#include "fs/daemon/guard/guard.h"
#include "fs/daemon/guard/sentry.h"
#include "fs/daemon/holder/holder_link.h"
#include "fs/daemon/holder/mount_facts.h"
#include "fs/daemon/shutdown.h"
#include "fs/mount/cache/invalidate_process.h"
#include "fs/mount/hard/absence.h"
#include "fs/mount/kernel/copy_process.h"
#include "fs/mount/mountpoint/fuse_connection.h"
#include "fs/mount/serve/takeover.h"
#include "fs/status/local/mount_health.h"

#define DEVICE_IS_BUSY "the process that answers its calls is frozen"

enum { ALARM_POLL_MS = 100 };

/* --- Who keeps the mount -------------------------------------------------- */

struct keeping fd_store_derive(struct keeping_facts facts)
{
	struct keeping k = {RESTARTER_NOBODY, KEEPER_NOBODY, ORIGIN_SELF};

	if (facts.has_guard) {
		k.restarter = RESTARTER_GUARD;
		k.keeper = KEEPER_GUARD;
	} else if (facts.has_systemd) {
		k.restarter = RESTARTER_SYSTEMD;
		k.keeper = KEEPER_SYSTEMD;
	}
	k.keeper = facts.keeps_mount ? KEEPER_HOLDER : k.keeper;
	if (facts.keeps_mount || facts.finds_holder) {
		k.origin = ORIGIN_HOLDER;
	} else if (facts.has_inherited) {
		k.origin = ORIGIN_PREDECESSOR;
	}
	return k;
}

static void derive(struct fd_store *s, bool finds_holder)
{
	s->keeping = fd_store_derive((struct keeping_facts){
		.has_guard = s->reexec->guard >= 0,
		.has_systemd = getenv("NOTIFY_SOCKET") != nullptr,
		.keeps_mount = s->options->keeps_mount,
		.has_inherited = s->takeover_state != nullptr,
		.finds_holder = finds_holder});
}

static struct takeover_state_head *head_of(const struct fd_store *s)
{
	return takeover_state_head(s->takeover_state);
}

void fd_store_forked(struct fd_store *s)
{
	derive(s, s->keeping.origin == ORIGIN_HOLDER);
	if (s->keeping.origin != ORIGIN_PREDECESSOR || head_of(s)->is_hard ||
	    s->options->lacks_disk) {
		return;
	}
	vacancy_mark(s->takeover_state, head_of(s)->serving_generation);
	s->deadline_ms = head_of(s)->vacant_ms + s->options->timeout_ms;
	s->vacancy = (struct vacancy){.state = s->takeover_state,
				      .device = s->device,
				      .guard = s->reexec->guard,
				      .timeout_ms = s->options->timeout_ms,
				      .is_upgrade = s->reexec->cause ==
						    REEXEC_UPGRADE};
	vacancy_start(&s->vacancy);
}

/* --- The guard and systemd ------------------------------------------------ */

struct descriptors fd_store_descriptors(const struct fd_store *s)
{
	if (s->link != nullptr && s->keeping.keeper == KEEPER_HOLDER) {
		return holder_link_descriptors(s->link);
	}
	if (s->takeover_state == nullptr) {
		return (struct descriptors){};
	}
	return (struct descriptors){REEXEC_STORED_COUNT,
				    {s->device,
				     takeover_state_fd(s->takeover_state)}};
}

static void remove_stored(const struct fd_store *s, char message)
{
	if (s->keeping.restarter == RESTARTER_GUARD) {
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

/* The guard may be of an older release, so it is only told a time. Under a holder,
 * that time does not limit the mount. */
static uint32_t successor_ms(const struct fd_store *s)
{
	const struct options *o = s->options;

	return o->is_hard && s->keeping.keeper != KEEPER_HOLDER
		       ? MAX(o->timeout_ms, LIMIT_HARD_ABSENCE_MS)
		       : o->timeout_ms;
}

static void send_to_guard(const struct fd_store *s, char message)
{
	bool is_held = s->keeping.keeper == KEEPER_HOLDER || !s->is_stored;
	struct descriptors stored =
		is_held ? (struct descriptors){} : fd_store_descriptors(s);
	CLEANUP(buffer_deinit) struct buffer text = {};

	buffer_printf(&text, "%c%u %s", message, successor_ms(s),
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

	remove_stored(s, GUARD_GIVEN_UP);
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

	if (s->keeping.restarter == RESTARTER_GUARD) {
		config_copy_write(s->reexec->config, text);
		return;
	}
	remove_config_copy();
	if (s->keeping.keeper == KEEPER_HOLDER &&
	    (fd = config_copy_create()) >= 0) {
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

static const char *find_obstacle(struct fd_store *s)
{
	const struct options *o = s->options;
	struct takeover_state_head *head = head_of(s);

	if (o->no_mount || strcmp(head->mountpoint, o->mountpoint) != 0 ||
	    strcmp(head->data, o->data) != 0) {
		return "the mount point or the data directory has changed";
	}
	if (head->unserved_ms == 0) {
		head->unserved_ms = clock_ms();
	}
	s->deadline_ms = head->unserved_ms + o->timeout_ms;
	if (!vacancy_await_device(s->takeover_state, o->timeout_ms)) {
		return DEVICE_IS_BUSY;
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
	}
	remove_stored(s, GUARD_GIVEN_UP);
}

static bool is_mounted(const struct options *o)
{
	struct mount_table_mount top;

	return !o->no_mount && mount_table_at(o->mountpoint, &top) &&
	       top.is_own;
}

/* Without descriptors, only a holder can have a mount for this daemon. False: a
 * user has unmounted it since the previous daemon crashed. */
static bool inherit_nothing(struct fd_store *s)
{
	const struct reexec *r = s->reexec;
	const struct options *o = s->options;

	/* No caller waits in a mount, so the guard needs no deadline for this
	 * start. */
	if (r->cause == REEXEC_UPGRADE &&
	    s->keeping.restarter == RESTARTER_GUARD) {
		remove_stored(s, GUARD_GIVEN_UP);
	}
	if (s->keeping.keeper != KEEPER_HOLDER) {
		derive(s, is_mounted(o) && holder_link_is_possible(o->holder));
	} else if (r->cause == REEXEC_RESTART && !is_mounted(o) &&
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

	*s = (struct fd_store){.reexec = r, .options = o};
	derive(s, false);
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
	if (head_of(s)->holder[0] != '\0') {
		derive(s, true);
		return true;
	}
	obstacle = find_obstacle(s);
	if (obstacle != nullptr) {
		give_up(s, obstacle);
		takeover_state_close(s->takeover_state);
		close(s->device);
		s->takeover_state = nullptr;
		s->device = 0;
	}
	derive(s, false);
	return true;
}

/* The flag of a daemon that was stopped is not for one that a user starts. */
void fd_store_yield_to_holder(const struct fd_store *s)
{
	if (s->reexec->cause == REEXEC_FIRST) {
		head_of(s)->is_told_to_end = false;
	}
	sentry_arm(0, s->takeover_state, s->device);
	remove_stored(s, GUARD_GIVEN_UP);
}

/* The start that is in progress would resume the session, and with it the locks of
 * the mount. So the program is executed again. */
[[noreturn]] static void give_up_and_restart(const struct fd_store *s,
					     const char *why)
{
	struct reexec restart = *s->reexec;

	(void)!vacancy_stop(&s->vacancy);
	give_up(s, why);
	log_flush();
	restart.cause = REEXEC_RESTART;
	log_fatal("cannot start %s again: %s", restart.program,
		  strerror(reexec_exec(&restart)));
}

static void *await_deadline(void *context)
{
	struct fd_store *s = context;
	struct absence_watch watch = {s->takeover_state, s->options->timeout_ms,
				      0};

	do {
		struct timespec until = wait_until(ALARM_POLL_MS);

		if (TEMP_FAILURE_RETRY(sem_clockwait(
			    &s->is_in_time, CLOCK_MONOTONIC, &until)) == 0) {
			return nullptr;
		}
	} while (absence_lets_wait(&watch, clock_ms()) ||
		 clock_ms() < head_of(s)->unserved_ms + s->options->timeout_ms);
	give_up_and_restart(s, "the start takes too long");
}

static void stop_alarm(struct fd_store *s)
{
	if (s->has_alarm) {
		sem_post(&s->is_in_time);
		pthread_join(s->alarm, nullptr);
		sem_destroy(&s->is_in_time);
	}
	s->has_alarm = false;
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
	struct pollfd guard = {.fd = s->reexec->guard};

	(void)prctl(PR_SET_PDEATHSIG, SHUTDOWN_SIGNAL);
	if (poll(&guard, 1, 0) == 1 && (guard.revents & POLLHUP) != 0) {
		(void)kill(getpid(), SHUTDOWN_SIGNAL);
	}
}

struct kv_session_resume fd_store_begin(struct fd_store *s)
{
	struct kv_session_resume resume = {};
	const struct keeping k = s->keeping;

	if (k.restarter == RESTARTER_GUARD && s->options->foreground) {
		/* The caller knows only the process id of the guard. */
		end_with_guard(s);
	}
	if (k.keeper != KEEPER_NOBODY && k.origin == ORIGIN_SELF &&
	    !s->options->no_mount) {
		create_takeover_state(s);
	}
	if (s->takeover_state != nullptr) {
		resume.resume_point = &head_of(s)->resume_point;
		shutdown_set_signal_flag(&head_of(s)->is_told_to_end);
	}
	if (!s->options->no_mount) {
		invalidate_process_start(s->options->mountpoint);
		copy_process_start(FUSE_CONNECTION_WAITER);
		s->sentry =
			sentry_start(s->options->mountpoint, s->takeover_state,
				     s->options->timeout_ms);
		mount_health_watch(MOUNT_HEALTH_NO_SENTRY, s->sentry);
	}
	if (k.origin == ORIGIN_HOLDER) {
		holder_link_start(s->link);
		s->deadline_ms = clock_ms() + s->options->timeout_ms;
	} else if (s->vacancy.child.pid != 0) {
		/* Even a late successor needs time to settle interrupted changes. */
		uint64_t settled_ms = clock_ms() + s->options->timeout_ms / 2;

		s->deadline_ms = MAX(s->deadline_ms, settled_ms);
	}
	if (k.origin != ORIGIN_SELF) {
		/* The mount must be served in time even without a quorum. */
		resume.deadline_ms =
			s->deadline_ms - s->options->timeout_ms / 10;
		takeover_list_saved_results(s->takeover_state, &resume,
					    &s->saved_results);
		resume.kept_session = head_of(s)->kept_session;
	}
	if (k.origin == ORIGIN_PREDECESSOR) {
		s->has_alarm = true;
		sem_init(&s->is_in_time, 0, 0);
		thread_start(&s->alarm, "raftfs-alarm", await_deadline, s);
		vacancy_allow_sleep(&s->vacancy, true);
	}
	return resume;
}

void fd_store_node_opened(struct fd_store *s)
{
	vacancy_allow_sleep(&s->vacancy, false);
	stop_alarm(s);
	buffer_deinit(&s->saved_results);
}

void fd_store_take_device(const struct fd_store *s, struct kv *kv)
{
	if (s->vacancy.state == nullptr) {
		return;
	}
	vacancy_allow_sleep(&s->vacancy, true);
	kv_await_saved_results(kv);
	if (!vacancy_hand_over(&s->vacancy)) {
		give_up_and_restart(s, DEVICE_IS_BUSY);
	}
	if (head_of(s)->has_failed_requests) {
		log_warn("calls have failed, because the start has taken "
			 "longer than --timeout");
	}
}

void fd_store_started(struct fd_store *s)
{
	stop_alarm(s);
	vacancy_end(&s->vacancy);
}

void fd_store_announce(struct fd_store *s)
{
	if (s->keeping.restarter == RESTARTER_GUARD && !s->is_announced) {
		send_to_guard(s, GUARD_SERVING);
	}
	s->is_announced = true;
}

void fd_store_put(struct fd_store *s, int device)
{
	const struct keeping k = s->keeping;

	s->device = device;
	if (s->takeover_state != nullptr) {
		sentry_arm(k.keeper == KEEPER_SYSTEMD ? s->sentry : 0,
			   s->takeover_state, device);
		record_config(s);
		store_config_copy(s);
		head_of(s)->unserved_ms = 0;
		if (head_of(s)->is_told_to_end) {
			shutdown_begin();
		}
	}
	s->is_stored = true;
	if (k.restarter == RESTARTER_GUARD) {
		send_to_guard(s, GUARD_SERVING);
	} else if (s->takeover_state != nullptr && k.keeper == KEEPER_SYSTEMD &&
		   k.origin != ORIGIN_PREDECESSOR) {
		send_to_systemd(s);
	}
	while (k.keeper != KEEPER_NOBODY && waitpid(-1, nullptr, WNOHANG) > 0) {
		/* Reap the children that the program had before an upgrade. */
	}
}

void fd_store_expect_successor(const struct fd_store *s, bool expects)
{
	if (s->takeover_state != nullptr && expects) {
		vacancy_mark(s->takeover_state, head_of(s)->serving_generation);
	} else if (s->takeover_state != nullptr) {
		head_of(s)->vacant_generation = 0;
	}
	if (s->keeping.restarter == RESTARTER_GUARD) {
		send_to_guard(s, expects ? GUARD_UPGRADING : GUARD_SERVING);
	}
}

void fd_store_remove(const struct fd_store *s)
{
	remove_stored(s, GUARD_EXITING);
	remove_config_copy();
	sentry_cancel(s->sentry);
	(void)sd_notify(0, "STOPPING=1");
}

void fd_store_end(struct fd_store *s)
{
	if (s->reexec != nullptr && s->reexec->config >= 0) {
		remove_config_copy(); /* a start that has failed is no crash */
	}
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
