/* SPDX-License-Identifier: Apache-2.0 */
/* limits.h - the limits that users see or that several directories share, and
 * how they depend on each other.
 *
 * A limit is in bytes (_BYTES), in milliseconds (_MS) or a number of things.
 *
 * An entry must have the same effect on all nodes. So a limit on which that
 * effect depends may be changed only by a new level (docs/formats.md). This
 * applies to the limits of the tree and to LIMIT_STAMP_SKEW_MS.
 * LIMIT_FILE_BYTES, LIMIT_TOTAL_BYTES and LIMIT_INODES are stored when a tree
 * begins (fs/tree/records/counters.h): a new value reaches only new trees, and
 * `raftfsctl limits` changes those that exist. */
#ifndef BASE_LIMITS_H
#define BASE_LIMITS_H

#include <stdint.h>

/* The tree (POSIX limits.h names in brackets). */
enum {
	LIMIT_NAME_BYTES = 255,	      /* NAME_MAX */
	LIMIT_PATH_BYTES = 4096,      /* PATH_MAX, with the NUL */
	LIMIT_LINK_BYTES = 4095,      /* target of a symbolic link */
	LIMIT_WRITE_BYTES = 1 << 20,  /* data of one write(2) = one entry */
	LIMIT_INLINE_BYTES = 4096,    /* content stored in the inode record */
	LIMIT_XATTR_BYTES = 4096,     /* all extended attributes of an inode */
	LIMIT_BLOCK_BYTES = 32768,    /* block of a file with more content */
	LIMIT_FILE_CHUNKS = 1024,     /* chunks (8 MiB) of a file with data */
	LIMIT_PURGE_BLOCKS = 1024,    /* blocks that one PURGE entry deletes */
	LIMIT_LINKS = 65000,	      /* LINK_MAX */
	LIMIT_CHUNK_BYTES_MIN = 4096, /* that a chunk with data counts as */
	LIMIT_ACCOUNTS =
		256, /* users that fs/tree/records/ledger.h tells apart */
};
/* The names of users and groups (fs/tree/records/owners.h). Longer names are cut. */
enum { LIMIT_OWNER_NAMES = 4096, LIMIT_OWNER_NAME_BYTES = 64 };
/* `raftfsctl tag` (fs/tree/tags/tag.h). */
enum {
	LIMIT_TAGS = 1024,
	LIMIT_TAG_NAME_BYTES = 128,
	/* The reports of named watches, one for each name and node. */
	LIMIT_RELOADS = 4096,
	LIMIT_RELOADS_OF_USER = 256,
	LIMIT_RELOAD_NAME_BYTES = 128,
};

/* `raftfsctl apply` (fs/tree/ops/staging.h). */
enum {
	LIMIT_REPLACE_NAMES = 1024,   /* on either side of an FS_OP_REPLACE */
	LIMIT_REPLACE_DEPTH = 256,    /* names in a path below the new one */
	LIMIT_OLD_LISTING_MS = 60000, /* for listings of the old one */
};
/* The journal. Other values need a new level. */
enum {
	LIMIT_JOURNAL_EVENTS = 65536,
	LIMIT_JOURNAL_BYTES = 16 << 20,
	LIMIT_UNCLOSED_FILES =
		65536, /* that one node marks (fs/tree/journal/closes.h) */
	LIMIT_JOURNAL_NAMES = 16, /* of a changed file that get an event */
};
/* Locks. A request that waits counts like a lock. */
enum {
	LIMIT_LOCKS = 65536,	      /* in the whole tree */
	LIMIT_FILE_LOCKS = 4096,      /* on one file */
	LIMIT_CONTENDED_FILES = 4096, /* files for which requests wait */
	/* Each of these three has two reserves (fs/tree/lock/lock_limits.h). */
	LIMIT_LOCKS_RESERVE = 16384,
	LIMIT_FILE_LOCKS_RESERVE = 512,
	LIMIT_CONTENDED_FILES_RESERVE = 1024,
	LIMIT_LOCKS_FEW = 64,	   /* of a user who may use a reserve */
	LIMIT_FILE_LOCKS_FEW = 16, /* the same on one file */
	/* The least time that a lock yields to older waiters (fs/tree/lock/lock_rules.h, LK3). */
	LIMIT_YIELD_MS = 1000,
};
/* Runs (fs/tree/lock/run.h). */
enum {
	LIMIT_RUN_DELAY_MS = 2 * 3600 * 1000,
	/* The leader waits longer than a delay, by the delay divided by this. */
	LIMIT_RUN_DRIFT_DIVISOR = 5,
	LIMIT_RUN_GRANT_MS = 5000, /* a run is expected so long after a grant */
	LIMIT_RUN_COMMAND_BYTES = 255,
};
/* Registered files (fs/tree/ops/registration.h, RG4). */
enum {
	LIMIT_REGISTRATIONS = 16384,	    /* in the whole tree */
	LIMIT_REGISTRATIONS_RESERVE = 2048, /* each of two */
	LIMIT_REGISTRATIONS_FEW = 64,
	LIMIT_REGISTRATION_DEPTH = 32, /* names in the path (RG5) */
};
constexpr uint64_t LIMIT_FILE_BYTES = 1ULL << 30; /* holes do not count */
constexpr uint64_t LIMIT_TOTAL_BYTES = 8ULL << 30;
constexpr uint64_t LIMIT_INODES = 1ULL << 20;
/* The bounds within which these three can be changed. */
constexpr uint64_t LIMIT_FILE_BYTES_MIN = LIMIT_INLINE_BYTES;
constexpr uint64_t LIMIT_FILE_BYTES_MAX = 8ULL << 30;
constexpr uint64_t LIMIT_TOTAL_BYTES_MIN = 1ULL << 20;
constexpr uint64_t LIMIT_TOTAL_BYTES_MAX = 1ULL << 40;
constexpr uint64_t LIMIT_INODES_MIN = 16;
constexpr uint64_t LIMIT_INODES_MAX = 16ULL << 20;
/* The bounds of the limits of a directory (fs/tree/records/quota.h). */
constexpr uint64_t LIMIT_QUOTA_BYTES_MIN = 4096;
constexpr uint64_t LIMIT_QUOTA_MAX = 1ULL << 50;
/* So long after its deletion, a file in use counts against such limits again. */
enum { LIMIT_QUOTA_ORPHAN_MS = 5000 };

/* The history (fs/tree/history/history.h). These are part of level 4. The first three
 * are defaults, which `raftfsctl limits` changes up to the next three. */
enum {
	LIMIT_HISTORY_DAYS = 30,
	LIMIT_HISTORY_VERSIONS = 100, /* of one file */
	LIMIT_HISTORY_INTERVAL_S = 60,
	LIMIT_HISTORY_DAYS_MAX = 3650,
	LIMIT_HISTORY_VERSIONS_MAX = 100000,
	LIMIT_HISTORY_INTERVAL_S_MAX = 86400,
	LIMIT_HISTORY_SMALL_BYTES = 1 << 20, /* a longer file is large */
	LIMIT_HISTORY_MINORS = 1 << 17,	     /* minor versions and revisions */
	LIMIT_HISTORY_REVISIONS = 1 << 23,
	LIMIT_HISTORY_SQUEEZED_BYTES = 4 << 20, /* while a disk is low */
	LIMIT_HISTORY_TIGHT_BYTES = 64 << 20,	/* while it is tight */
	LIMIT_HISTORY_COPY_BYTES = 128 << 20,	/* in LIMIT_APPLY_ENTRIES */
};

/* The log and the connections between nodes. */
enum {
	LIMIT_ENTRY_BYTES = LIMIT_WRITE_BYTES + 16384, /* payload of an entry */
	LIMIT_MESSAGE_ENTRIES = 1024,  /* entries of one append message */
	LIMIT_MESSAGE_BYTES = 4 << 20, /* payloads of one append message */
	LIMIT_FRAME_BYTES = LIMIT_MESSAGE_BYTES + LIMIT_ENTRY_BYTES + 131072,
	LIMIT_INFLIGHT_MESSAGES = 64, /* unanswered appends to one peer */
	LIMIT_INFLIGHT_BYTES = 16 << 20,
	LIMIT_INFLIGHT_ALL_BYTES = 128 << 20, /* to all peers, in equal parts */
	LIMIT_UNCOMMITTED_BYTES = 64 << 20,   /* a leader accepts no more */
	LIMIT_UNAPPLIED_BYTES = 64 << 20,     /* committed, not yet applied */
	LIMIT_SEGMENT_BYTES = 16 << 20,	      /* one segment of the log */
	LIMIT_LOG_BYTES = 64 << 20, /* kept for members that are away */
	LIMIT_LOG_ENTRIES = 500000,
	LIMIT_LOG_FILE_BYTES = 1 << 20, /* raftfs.log; also raftfs.log.old */
	LIMIT_VOTERS = 9,
	LIMIT_PEERS = 64, /* voters and learners */
	LIMIT_NODE_NAME_BYTES = 63,
	LIMIT_ADDRESS_BYTES = 255,	/* HOST:PORT */
	LIMIT_READS = 64,		/* reads that wait in the core */
	LIMIT_SNAPSHOT_RATE = 64 << 20, /* of a snapshot, bytes per second */
	/* fs/mount/request/redundant_change.h, RD2. The tick is the longest of Linux. */
	LIMIT_CTIME_TICK_MS = 10,
	LIMIT_CTIME_SLACK_MS = 50,
	/* Of a round of verification, per second (kv/verify/state_scan.h). */
	LIMIT_VERIFY_RATE = 64 << 20,
};

/* Encryption (docs/security.md). */
enum {
	LIMIT_INVITATION_S = 3600,
	LIMIT_SECRET_BYTES_MIN = 32, /* the text in the file of --secret */
	LIMIT_SECRET_BYTES = 1024,
	/* This many nodes may join while a member is away. */
	LIMIT_ENDORSEMENTS = 32,
	/* Received on a TLS connection before its first frame is complete. */
	LIMIT_HANDSHAKE_BYTES = 16384,
	/* Handshakes that callers may begin in half a second. */
	LIMIT_HANDSHAKES = 64,
	LIMIT_HOST_HANDSHAKES = 16, /* of these, from one address */
};

/* Proposals and their replies. */
enum {
	LIMIT_PROPOSALS = 65536,       /* of one node, not yet answered */
	LIMIT_WINDOW_PROPOSALS = 4096, /* of these, already sent to a leader */
	LIMIT_WINDOW_BYTES = 16 << 20,
	LIMIT_APPLY_ENTRIES = 1024, /* applied as one atomic batch */
	LIMIT_APPLY_BYTES = 4 << 20,
	LIMIT_RESULT_BYTES = 512, /* result of one operation */
};

/* Time. */
enum {
	LIMIT_HEARTBEAT_MS = 100,
	LIMIT_ELECTION_MS = 600, /* randomized up to twice that */
	LIMIT_DISK_STALL_MS =
		3000, /* a leader steps down if a save takes longer */
	LIMIT_BARRIER_MS = 1000, /* a read waits this long for a leader */
	/* fs/mount/maps/running_programs.h. The wait covers the age of a mark, and its removal on
	 * a busy machine. */
	LIMIT_PROGRAM_MARK_MS = 500,
	LIMIT_PROGRAM_WAIT_MS = 3000,
	LIMIT_OUTAGE_MS = 2000,	 /* kv/contact.h */
	LIMIT_TIMEOUT_MS = 5000, /* --timeout */
	/* The calls in a hard mount wait this long for the next daemon. */
	LIMIT_HARD_ABSENCE_MS = 120 * 1000,
	/* All members must have known a level this long before it rises. */
	LIMIT_LEVEL_REST_MS = 3600 * 1000,
	LIMIT_SESSION_MS = 10000, /* --session-timeout */
	LIMIT_SESSION_MS_MIN = 2000,
	/* An ended session is kept this long (kv/apply/session.h, SE5). */
	LIMIT_KEPT_SESSION_MS = 24 * 3600 * 1000,
	LIMIT_TRUNCATE_MS = 100, /* an O_TRUNC waits this long for a write */
	/* A reader finishes a replaced content of up to this size, unless it pauses
	 * for so long. All such copies share the total (fs/mount/cache/begun_value.h). */
	LIMIT_BEGUN_BYTES = 64 << 10,
	LIMIT_BEGUN_PAUSE_MS = 100,
	LIMIT_BEGUN_TOTAL_BYTES = 8 << 20,
	/* The end of a run waits this long for the next write-back of a mapped
	 * file that is still open. */
	LIMIT_WRITE_BACK_MS = 1000,
	LIMIT_ORPHAN_MS =
		10000, /* an unlinked inode exists at least this long */
	/* If the time goes back by less than this, an entry gets the time of
	 * the entry before it. */
	LIMIT_STAMP_SKEW_MS = 10000,
};

/* What local users make one daemon hold (fs/status/local/holdings.h). */
enum {
	LIMIT_WATCHES = 4096,
	LIMIT_TUNNELS = 2048, /* commands and watches through the mount */
	LIMIT_COMMANDS =
		256, /* at a time, without status, health and metrics */
	/* The texts of open status files: of all users, of one, and what a user
	 * gets even when the first is reached. */
	LIMIT_STATUS_BYTES = 32 << 20,
	LIMIT_STATUS_USER_BYTES = 8 << 20,
	LIMIT_STATUS_RESERVE_BYTES = 128 << 10,
	/* The same for lock requests that wait. So they cannot fill the takeover
	 * state. */
	LIMIT_LOCK_WAITS = 10240,
	LIMIT_USER_LOCK_WAITS = 8192,
	LIMIT_RESERVE_LOCK_WAITS = 64,
	/* The same for the changes that wait in a hard mount. Each counts as its
	 * data plus the last of these. */
	LIMIT_WAITING_BYTES = 256 << 20,
	LIMIT_USER_WAITING_BYTES = 224 << 20,
	LIMIT_RESERVE_WAITING_BYTES = 8 << 20,
	LIMIT_WAITING_BYTES_MIN = 16 << 10,
	/* A soft mount takes fewer, because a change fails if those before it take
	 * longer than --timeout. */
	LIMIT_SOFT_WAITING_BYTES = 112 << 20,
	LIMIT_USER_SOFT_WAITING_BYTES = 80 << 20,
	/* The same for calls that wait for a read barrier. */
	LIMIT_WAITING_READS = 16384,
	LIMIT_USER_WAITING_READS = 8192,
	LIMIT_RESERVE_WAITING_READS = 256,
	/* The same for open files of the tree. Each costs about 700 bytes. */
	LIMIT_OPEN_FILES = 1 << 20,
	LIMIT_USER_OPEN_FILES = 3 << 18,
	LIMIT_RESERVE_OPEN_FILES = 1024,
	/* The same for copies of listings (fs/mount/handle/listing_head.h). */
	LIMIT_LISTINGS = 256,
	LIMIT_USER_LISTINGS = 192,
	LIMIT_RESERVE_LISTINGS = 8,
	/* The same for names that were looked up in an outage
	 * (fs/mount/paths/old_paths.h). Then those of one thread or open file, the
	 * same while one path may need them all, and those of all callers outside
	 * the daemon's PID namespace. */
	LIMIT_OLD_NAMES = 1 << 16,
	LIMIT_USER_OLD_NAMES = 3 << 14,
	LIMIT_RESERVE_OLD_NAMES = 2048,
	LIMIT_THREAD_OLD_NAMES = 64,
	LIMIT_WALK_OLD_NAMES = 1024,
	LIMIT_HIDDEN_OLD_NAMES = 2048,
	/* The same for processes that are enrolled with the lock of a run. Each
	 * takes a descriptor of the daemon. */
	LIMIT_ENROLLMENTS = 1536,
	LIMIT_USER_ENROLLMENTS = 1024,
	LIMIT_RESERVE_ENROLLMENTS = 16,
	/* The same for the locks that open files keep for the processes of runs
	 * (fs/mount/handle/handle_fence.h). */
	LIMIT_FILE_FENCES = 20480,
	LIMIT_USER_FILE_FENCES = 12288,
	LIMIT_RESERVE_FILE_FENCES = 256,
	/* The same for drafts, and how long the permit of one is valid
	 * (fs/mount/handle/drafts.h). */
	LIMIT_DRAFT_BYTES = 64 << 20,
	LIMIT_DRAFT_USER_BYTES = 32 << 20,
	LIMIT_DRAFT_RESERVE_BYTES = 2 << 20,
	LIMIT_PERMIT_MS = 2000,
};

/* `raftfsctl trace`. */
enum {
	LIMIT_TRACE_S = 600,	      /* --seconds */
	LIMIT_TRACE_ANSWER_MS = 2000, /* then a member counts as silent */
	LIMIT_TRACE_SLOTS = 4096,     /* changes, and entries, timed at once */
};

static_assert((int)LIMIT_ENTRY_BYTES > (int)LIMIT_WRITE_BYTES,
	      "a full write and its header fit in one entry");
static_assert((int)LIMIT_MESSAGE_BYTES >= (int)LIMIT_ENTRY_BYTES,
	      "a message carries at least one entry");
static_assert((int)LIMIT_INFLIGHT_ALL_BYTES / (int)LIMIT_PEERS >=
		      (int)LIMIT_ENTRY_BYTES,
	      "each peer's part of what is in flight holds an entry");
static_assert((int)LIMIT_SEGMENT_BYTES >= 2 * (int)LIMIT_FRAME_BYTES,
	      "one save fits in a segment");
static_assert((int)LIMIT_ELECTION_MS >= 4 * (int)LIMIT_HEARTBEAT_MS,
	      "a few heartbeats may be lost before an election");
static_assert((int)LIMIT_SESSION_MS_MIN >=
		      2 * (int)LIMIT_ELECTION_MS + 4 * (int)LIMIT_HEARTBEAT_MS,
	      "a session outlives an election");
static_assert((int)LIMIT_PROPOSALS >= 2 * (int)LIMIT_WAITING_READS +
					      2 * (int)LIMIT_USER_WAITING_READS,
	      "kv takes as many barriers as the shares of all users admit");
static_assert(LIMIT_INLINE_BYTES <= LIMIT_BLOCK_BYTES,
	      "inline content fits in the first block");

#endif
