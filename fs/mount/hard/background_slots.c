/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/hard/background_slots.h"

#include <stdio.h>
#include <unistd.h>

#include "base/log_limit.h"
#include "fs/mount/mountpoint/fuse_connection.h"

/* The number is written each time, because some kernels then wake only one of the
 * callers that wait for a slot. */
static void adjust_run(struct work *work)
{
	struct background_slots *b =
		CONTAINER_OF(work, struct background_slots, work);
	struct mount_common *common = b->hard->common;
	bool goes_on = hard_has_outage(b->hard) && !common->stopping;

	if (b->control >= 0) {
		dprintf(b->control, "%d",
			goes_on && b->piece_count <= BACKGROUND_PIECES_MAX
				? BACKGROUND_SLOTS_IN_OUTAGE
				: BACKGROUND_SLOTS);
	}
	if (goes_on) {
		workers_submit_later(&common->workers, work);
		return;
	}
	if (b->control >= 0) {
		close(b->control);
	}
	b->is_watching = false;
	mount_done(common);
}

static void begin_run(struct work *work)
{
	static struct log_limit limit;
	struct background_slots *b =
		CONTAINER_OF(work, struct background_slots, work);

	b->control = fuse_connection_open_background(
		fuse_connection_of(&b->hard->common->watch.mount));
	if (b->control < 0 && hard_has_outage(b->hard)) {
		log_limit_warn(
			&limit, clock_ms(),
			"cannot set max_background of the mount, so waiting "
			"write-backs may keep programs from starting; mount "
			"/sys/fs/fuse/connections");
	}
	work->run = adjust_run;
	adjust_run(work);
}

void background_slots_watch(struct background_slots *b)
{
	if (!atomic_exchange(&b->is_watching, true)) {
		b->work.run = begin_run;
		mount_busy(b->hard->common);
		workers_submit(&b->hard->common->workers, &b->work);
	}
}
