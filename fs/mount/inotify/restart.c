/* SPDX-License-Identifier: Apache-2.0 */
/* restart.c - replaces an injector that has been killed (inotify.h, MI7). */
#include <poll.h>

#include "base/log.h"
#include "fs/mount/inotify/inotify_internal.h"
#include "fs/status/local/mount_health.h"

enum { RESTART_MS = 100, LOG_MS = 60000, LOSSES_MAX = 10 };

void restart_record_pid(struct inotify *inotify, bool is_first)
{
	if (inotify->common->config->takeover_state != nullptr) {
		struct takeover_state_head *head = takeover_state_head(
			inotify->common->config->takeover_state);

		head->injector_count += is_first ? 1 : 0;
		head->injector_pids[(head->injector_count - 1) %
				    COUNT_OF(head->injector_pids)] =
			injector_pid();
	}
}

static void restart(struct inotify *inotify)
{
	uint64_t age_ms = clock_ms() - inotify->restarted_ms;

	if (inotify->restarted_ms == 0 || age_ms >= LOG_MS) {
		log_warn("the process " INJECTOR_NAME
			 " is gone; starting another");
	} else if (age_ms < RESTART_MS) {
		(void)poll(nullptr, 0, (int)(RESTART_MS - age_ms));
	}
	/* inotify_stop() must disconnect the last injector. */
	pthread_mutex_lock(&inotify->lock);
	if (!inotify->is_stopping) {
		injector_restart();
		restart_record_pid(inotify, false);
	}
	pthread_mutex_unlock(&inotify->lock);
	inotify->restarted_ms = clock_ms();
}

void restart_if_gone(struct inotify *inotify, unsigned losses)
{
	if (injector_is_gone() && !inotify->is_stopping) {
		restart(inotify);
	}
	if (injector_pid() != 0 && losses < LOSSES_MAX) {
		mount_health_set(MOUNT_HEALTH_NO_INJECTOR, false);
	} else if (!mount_health_has(MOUNT_HEALTH_NO_INJECTOR)) {
		mount_health_warn(MOUNT_HEALTH_NO_INJECTOR);
	}
}
