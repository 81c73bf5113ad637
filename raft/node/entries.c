/* SPDX-License-Identifier: Apache-2.0 */
/* entries.c - fetches log entries from the tail in memory, or else from the
 * disk. */
#include "base/log.h"
#include "base/mem.h"
#include "raft/node/node_internal.h"

/* Request a repair before the process exits, because the next start would
 * otherwise run into the same damage. */
[[noreturn]] static void end_damaged(struct node *n, raft_index index)
{
	char *what = mem_printf("the log is damaged: entry %llu does not read",
				(unsigned long long)index);
	struct buffer why_not = {};

	if (damage_want(n, what, &why_not) == 0) {
		node_exit_for_repair(n, what);
	}
	log_fatal("%s%s", what, buffer_text(&why_not));
}

struct entry *entries_get(struct node *n, raft_index index)
{
	struct entry *e = tail_get(&n->tail, index);
	int rc;

	if (e != nullptr) {
		return entry_ref(e);
	}
	rc = log_read(n->log, index, &e);
	if (rc == STATUS_NOT_FOUND) {
		return nullptr;
	}
	if (rc == STATUS_CORRUPT) {
		end_damaged(n, index);
	}
	if (rc != 0) {
		log_fatal("cannot read the log index=%llu: %s",
			  (unsigned long long)index, status_text(rc));
	}
	return e;
}

bool entries_gather(struct node *n, raft_index after, raft_index last)
{
	size_t count = (size_t)(last - after);

	CHECK(last >= after && last - after <= LIMIT_MESSAGE_ENTRIES);
	for (size_t i = 0; i < count; i++) {
		n->scratch.gathered[i] = entries_get(n, after + 1 + i);
		if (n->scratch.gathered[i] == nullptr) {
			while (i > 0) {
				entry_unref(n->scratch.gathered[--i]);
			}
			return false;
		}
	}
	return true;
}
