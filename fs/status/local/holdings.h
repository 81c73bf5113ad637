/* SPDX-License-Identifier: Apache-2.0 */
/* holdings.h - what local users make this daemon hold, counted for each user.
 *
 * This covers what neither the limits of the tree nor a fixed pool bound
 * (raftfs-limits(7), "Resources of a node"). `health` and the metrics report it.
 *
 *   HO1  holding_take() grants no user more than user_max.
 *   HO2  It grants all users together at most `max`. Beyond that, a user who
 *        would hold at most user_reserve gets as much again. Where there is such
 *        a reserve, only HO1 applies to root and to the daemon's own user.
 *
 * The counts belong to the process. Any thread; one lock for each kind. */
#ifndef FS_STATUS_LOCAL_HOLDINGS_H
#define FS_STATUS_LOCAL_HOLDINGS_H

#include <stdint.h>

#include "base/check.h"

enum holding {
	HOLDING_OPEN_FILES,    /* of the tree, with directories */
	HOLDING_STATUS_BYTES,  /* the texts of open files in `.raftfs` */
	HOLDING_LOCK_WAITS,    /* lock requests that may wait */
	HOLDING_WATCHES,       /* requests of `raftfsctl watch` */
	HOLDING_COMMANDS,      /* other requests on the control socket */
	HOLDING_TUNNELS,       /* fs/mount/tunnel/tunnels.h */
	HOLDING_DRAFT_BYTES,   /* fs/mount/handle/drafts.h */
	HOLDING_ENROLLMENTS,   /* fs/mount/fence/enrollments.h */
	HOLDING_FILE_FENCES,   /* fs/mount/handle/handle_fence.h */
	HOLDING_TRANSACTIONS,  /* fs/mount/database/wal_transaction.h */
	HOLDING_DATABASES,     /* fs/mount/handle/database_memory.h */
	HOLDING_WAITING_BYTES, /* fs/mount/request/shares.h */
	HOLDING_WAITING_READS, /* fs/mount/request/shares.h */
	HOLDING_LISTINGS,      /* fs/mount/handle/listing_head.h */
	HOLDING_OLD_NAMES,     /* fs/mount/paths/name_lists.h */
	HOLDINGS,
};

/* The user of an open file that was taken over. */
constexpr uint32_t HOLDING_UID_UNKNOWN = UINT32_MAX;

struct holding_limits {
	uint64_t max;
	uint64_t user_max;     /* 0: there is none */
	uint64_t user_reserve; /* 0: there is none */
};

struct holding_use {
	struct holding_limits limits;
	uint64_t total;
	uint32_t top_uid; /* the user who holds most */
	uint64_t top_amount;
};

/* Until this is called, the limits are all zeros and nothing is granted. */
void holding_set_limits(enum holding kind, struct holding_limits limits);

/* False: that would exceed a limit, and nothing is counted. */
[[nodiscard]] bool holding_take(enum holding kind, uint32_t uid,
				uint64_t amount);
/* Would holding_take() grant it now? */
bool holding_has_room(enum holding kind, uint32_t uid, uint64_t amount);
/* Count the amount whatever the limits are. */
void holding_add(enum holding kind, uint32_t uid, uint64_t amount);
void holding_release(enum holding kind, uint32_t uid, uint64_t amount);

struct holding_use holding_use(enum holding kind);

#endif
