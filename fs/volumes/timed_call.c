/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/volumes/timed_call.h"

#include <signal.h>
#include <stdatomic.h>

#include "base/mem.h"
#include "base/thread.h"
#include "base/wait.h"
#include "fs/volumes/uses.h"

enum { OVERDUE_MAX = 256 };

/* The thread frees it if it is abandoned, and otherwise the caller does. */
struct call {
	const struct plugin *plugin;
	struct volume_request request;
	json_t *answer;
	/* Set by the first of the two events: the answer, or the deadline. */
	atomic_flag is_decided;
};

static atomic_int overdue_count; /* threads of abandoned calls */

static void on_abandonment(int)
{
}

/* A hard mount that cannot recognize this process ends a wait after any signal.
 * Otherwise a Remove could take effect hours after it has failed. */
static void accept_abandonment(void)
{
	sigset_t signals;

	sigaction(SIGRTMIN,
		  &(struct sigaction){.sa_handler = on_abandonment,
				      .sa_flags = SA_RESTART},
		  nullptr);
	sigemptyset(&signals);
	sigaddset(&signals, SIGRTMIN);
	pthread_sigmask(SIG_UNBLOCK, &signals, nullptr);
}

static void *run(void *context)
{
	struct call *c = context;

	accept_abandonment();
	c->answer = driver_serve(c->plugin, &c->request);
	if (!atomic_flag_test_and_set(&c->is_decided)) {
		return nullptr;
	}
	if (c->request.call == VOLUME_MOUNT && !driver_is_error(c->answer)) {
		uses_end(c->plugin->uses, &c->request);
	}
	json_decref(c->answer);
	mem_free(c);
	overdue_count--;
	return nullptr;
}

static uint64_t limit_ms(const struct call *c)
{
	uint64_t mount_ms = c->plugin->wait_ms + TIMED_CALL_LAST_ATTEMPT_MS;
	enum volume_call call = c->request.call;

	if (call == VOLUME_MOUNT && mount_ms > TIMED_CALL_CHANGE_MS) {
		return mount_ms;
	}
	if (driver_can_do_without_tree(c->plugin, &c->request)) {
		return TIMED_CALL_FALLBACK_MS;
	}
	return call < VOLUME_CREATE ? TIMED_CALL_READ_MS : TIMED_CALL_CHANGE_MS;
}

/* nullptr: the call is abandoned. */
static json_t *await(struct call *c, pthread_t thread)
{
	struct timespec until = wait_until(limit_ms(c));
	json_t *answer;

	if (pthread_clockjoin_np(thread, nullptr, CLOCK_MONOTONIC, &until) !=
	    0) {
		if (!atomic_flag_test_and_set(&c->is_decided)) {
			overdue_count++;
			(void)pthread_kill(thread, SIGRTMIN);
			pthread_detach(thread);
			return nullptr;
		}
		pthread_join(thread, nullptr);
	}
	answer = c->answer;
	mem_free(c);
	return answer;
}

/* An Unmount is never skipped, because Docker does not repeat it. There are no more
 * of them than uses. */
json_t *timed_call(const struct plugin *p, const struct volume_request *request)
{
	bool is_unmount = request->call == VOLUME_UNMOUNT;
	json_t *answer = nullptr;
	pthread_t thread;
	struct call *c;

	if (request->call < VOLUME_LIST) {
		return driver_serve(p, request);
	}
	c = mem_alloc(sizeof *c);
	*c = (struct call){p, *request, nullptr, ATOMIC_FLAG_INIT};
	if ((is_unmount || overdue_count < OVERDUE_MAX) &&
	    thread_try_start(&thread, PLUGIN_NAME, run, c) == 0) {
		answer = await(c, thread);
	} else {
		mem_free(c);
		answer = is_unmount ? driver_serve(p, request) : nullptr;
	}
	return answer != nullptr
		       ? answer
		       : driver_serve_without_tree(
				 p, request,
				 "the node of raftfs does not answer in "
				 "time; see raftfsctl health");
}
