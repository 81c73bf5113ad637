/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/apply/cluster_clock.h"

#include <sys/param.h>

#include "base/age.h"

void cluster_clock_advance(struct cluster_clock *c, const struct entry *e)
{
	bool is_command = e->kind == ENTRY_COMMAND;
	bool is_new_wall_time = c->is_after_bridge && is_command;

	if (c->now_ns == 0) {
		c->now_ns = AGE_CLOCK_START_NS;
	} else if (!is_new_wall_time && e->time_ns > c->stamp_ns) {
		c->now_ns +=
			MIN(e->time_ns - c->stamp_ns, UINT64_MAX - c->now_ns);
	}
	c->stamp_ns = e->time_ns;
	c->is_after_bridge = !is_command;
}
