/* SPDX-License-Identifier: Apache-2.0 */
#include "fs/mount/fence/lock_family.h"

#include "fs/mount/fence/ancestry.h"
#include "fs/mount/kernel/caller.h"
#include "fs/mount/kernel/relatives.h"

/* False: an ancestor is hidden, and only the process itself is listed. */
static bool find_lineage(pid_t thread, struct lineage *lineage)
{
	if (thread > 0 && ancestry_find_present(thread, lineage)) {
		return true;
	}
	lineage->count = 1;
	lineage->processes[0] = caller_process(thread);
	return thread <= 0 || relatives_is_gone(thread);
}

/* A thread may have descriptors of its own, so it is examined in place of its process. */
static enum heir_verdict judge_heir(struct heir_query q,
				    const struct lineage *lineage, size_t i)
{
	if (i == 0) {
		return lock_heirs_judge(&q);
	}
	q.thread = lineage->processes[i];
	q.opening_ino = 0;
	return q.thread != 1 && lock_heirs_judge(&q) == HEIR_YES
		       ? HEIR_YES
		       : HEIR_NO; /* hidden descriptors do not count (LF2) */
}

struct lock_family_verdict lock_family_judge(const struct heir_query *q,
					     uint64_t since_ms)
{
	struct lineage lineage;
	bool is_hidden = !find_lineage(q->thread, &lineage);

	for (size_t i = 0; i < lineage.count; i++) {
		pid_t process = lineage.processes[i];

		if (locker_process_has_lost(q->locker, (uint32_t)process,
					    since_ms)) {
			return (struct lock_family_verdict){LOCK_FAMILY_MEMBER,
							    process};
		}
	}
	for (size_t i = lineage.count;
	     i-- > 0;) { /* the oldest heir is named */
		pid_t process = lineage.processes[i];
		enum heir_verdict verdict = judge_heir(*q, &lineage, i);

		if (verdict == HEIR_YES) {
			return (struct lock_family_verdict){LOCK_FAMILY_MEMBER,
							    process};
		}
		is_hidden = is_hidden || verdict == HEIR_HIDDEN;
	}
	return (struct lock_family_verdict){
		.role = is_hidden ? LOCK_FAMILY_HIDDEN : LOCK_FAMILY_NONE};
}

bool lock_family_is_dormant(struct locker *l, pid_t process)
{
	struct lineage lineage;
	bool is_dormant = !find_lineage(process, &lineage);

	for (size_t i = 0; i < lineage.count && !is_dormant; i++) {
		is_dormant = locker_process_is_dormant(
			l, (uint32_t)lineage.processes[i]);
	}
	return is_dormant;
}
