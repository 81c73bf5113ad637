/* SPDX-License-Identifier: Apache-2.0 */
/* runtime.c - what the driver of the tests needs to run in a browser. */
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "docs/playground/page.h"

void check_failed(const char *condition, const char *file, int line)
{
	page_abort(condition, file, line);
}

/* The module's one cluster has space for 64 nodes. calloc() would write to all
 * of it, whereas static memory costs nothing until it is used. */
void *mem_zalloc(size_t size)
{
	static struct core_cluster cluster;
	void *block = size == sizeof(cluster) ? &cluster : calloc(1, size);

	CHECK(block != nullptr);
	return block;
}

void *mem_copy(const void *from, size_t size)
{
	return memcpy(mem_zalloc(size), from, size);
}

void mem_free(void *block)
{
	free(block);
}

/* The rest replaces core_cluster_checks.c, which would abort before a bug has
 * done visible harm. docs/playground/judge.js checks the nodes instead. Only the
 * committed entries are recorded here, because snapshots and reads need them. */
#pragma GCC diagnostic ignored "-Wunused-parameter"

void core_cluster_check_commit(struct core_cluster *w,
			       struct core_cluster_node *n,
			       const struct raft_status *s)
{
	while (w->record.committed < s->commit) {
		raft_index index = ++w->record.committed;

		w->entry[index] = n->log.entry[index];
	}
	records_mark_changed(n->id);
}

void core_cluster_check_new_leader(struct core_cluster *w,
				   const struct core_cluster_node *n,
				   raft_term term)
{
}

void core_cluster_check_read(struct core_cluster *w,
			     const struct core_cluster_node *n,
			     const struct raft_action *action)
{
}

void core_cluster_check_leader(const struct core_cluster *w,
			       const struct core_cluster_node *n,
			       const struct raft_status *s)
{
}

void core_cluster_check_leases(struct core_cluster *w,
			       struct core_cluster_node *n,
			       const struct raft_status *s)
{
}
