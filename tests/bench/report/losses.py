# SPDX-License-Identifier: Apache-2.0
"""Why raftfs loses a row to another replicated system."""
from results import Results, is_speed

PEERS = ("etcd", "moosefs", "glusterfs")
REASONS = {
    "a file needs eight FUSE requests and a synced commit": (
        "overwrite.p50", "overwrite-synced.p50"),
    "the FUSE requests of each file use up the CPU": (
        "overwrite-many.rate", "overwrite-many-synced.rate",
        "overwrite-64.rate", "overwrite-64-synced.rate"),
    "the create and the write are each synced": ("create.p50", "create-synced.p50"),
    "each read asks the daemon, so that none is stale": (
        "read.p50", "read-user.p50", "read-many.rate", "read-64.rate", "large-hot"),
    "the kernel asks for the ACL of the mount's root": ("stat-user.p50",),
    "a lock is synced on a majority": ("flock.p50",),
    "each of four calls is synced": ("tar",),
    "each lock and each write is synced": ("sqlite",),
    "the commit is synced on a majority": ("wal-insert",),
    "a checkpoint syncs each page by itself": ("wal-mean", "wal-stall"),
    "each lock is synced": ("connect-delete",),
    "locks and the two files of the WAL are synced": ("connect-wal",),
    "each write is synced, and not only the last": ("large-write", "large-pieces"),
    "flushes and compactions compete with the log for the disk": ("large-dsync",),
}


def is_lost(results: Results, figure: str) -> bool:
    sign = -1 if is_speed(figure) else 1
    costs = {system: sign * results.value(system, figure) for system in results.systems(figure)}
    return "leader" in costs and any(costs[p] < costs["leader"] for p in PEERS if p in costs)


def reason(results: Results, figure: str) -> str:
    """Return a clause, or "" if no peer is ahead of the leader."""
    if not is_lost(results, figure):
        return ""
    return next((text for text, figures in REASONS.items()
                 if figure.removeprefix("slow-") in figures), "not examined")
