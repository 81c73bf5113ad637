#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# wal_faults.sh - random transactions of SQLite in WAL mode, on soft and hard mounts, while
# the daemon is killed, upgraded or stopped, the node is cut off, or all nodes lose their
# power. wal_faults.py lists the promises.
#
# Variables: COUNT (8) seeds from SEED (1) on are shared out among CLUSTERS (3) that run
# side by side. SEED=7 COUNT=1 plays one seed alone. The call on which a fault falls
# depends on timing.
#
# usage: wal_faults.sh, by hand or through wal_faults_long.sh
set -u
cd "$(dirname "$0")/../../.." || exit 1
export CLUSTER_NET=netns
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh

SEED=${SEED:-1} COUNT=${COUNT:-8} CLUSTERS=${CLUSTERS:-3}
((CLUSTERS <= COUNT)) || CLUSTERS=$COUNT

guard_begin $((3 * CLUSTERS))
# What runs from this directory is killed at the end, however the test ends.
program_install "$PROGRAMS/raftfsctl" "$RAFTFSCTL"
program_install "$PROGRAMS/wal_faults.py" tests/cluster/sqlite/wal_faults.py
losetup --find >/dev/null || skip "needs a loop device"
for ((n = 1; n <= NODES; n += 3)); do
	must mkdir "$CLUSTER_DIR/disk.$n"
	must truncate -s 8G "$CLUSTER_DIR/image.$n"
	must mkfs.ext4 -q -N 4096 -E lazy_journal_init=1 "$CLUSTER_DIR/image.$n"
	cluster_state "mount $CLUSTER_DIR/disk.$n"
done
for mount in "${MNT[@]}"; do
	cluster_state "mount $mount"
done

PYTHONPATH+=:$TOP/tests/cluster/sqlite:$TOP/tests/cluster/scripts
players=()
for ((n = 1; n <= NODES; n += 3)); do
	CLUSTER_DIR=$CLUSTER_DIR NET_PREFIX=$(net_name '') \
		python3 "$PROGRAMS/wal_faults.py" "$n" "$SEED" "$COUNT" &
	players+=($!)
done
rc=0
for player in "${players[@]}"; do
	wait "$player" || rc=1
done
exit "$rc"
