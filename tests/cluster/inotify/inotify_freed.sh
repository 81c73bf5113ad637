#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# inotify_freed.sh - a watch that has outlived the replacement of its inode still ends,
# and keeps nothing from being freed. n1 is watched, n2 makes the changes, and n3 raises
# no events. The cases are in inotify_freed.py.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh

guard_begin 3
NODE_OPTIONS+=" --timeout $DEADLINE --session-timeout $((4 * SLOW))"
node_launch 1
node_launch 2
node_launch 3 --inotify off
for n in 1 2 3; do
	wait_for node_is_up $n || fail "n$n did not start"
done
wait_for cluster_is_one || fail "they did not become one cluster"
RAFTFSCTL=$RAFTFSCTL must at_length python3 -B tests/cluster/inotify/inotify_freed.py \
	"${MNT[1]}" "${MNT[2]}" "${PID[1]}" "${MNT[3]}" "$BUILD/tests/tools/stored_inodes"
