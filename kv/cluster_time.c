/* SPDX-License-Identifier: Apache-2.0 */
#include "kv/cluster_time.h"

#include "kv/kv_internal.h"

void kv_publish_clock(struct kv *kv)
{
	uint64_t now_ns = kv->applier.applied.clock.now_ns;

	atomic_store(&kv->clock_offset_ns,
		     now_ns != 0 ? now_ns - clock_ns() : 0);
}

uint64_t kv_cluster_time_ns(struct kv *kv)
{
	uint64_t offset_ns = atomic_load(&kv->clock_offset_ns);

	return offset_ns != 0 ? offset_ns + clock_ns() : 0;
}
