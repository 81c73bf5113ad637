#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# moved_directories.sh - a directory that another node has moved can be used at once, and a working
# directory gets its new path even if nobody looks that up. n1 has the default options, n2 makes the
# changes, and n3 raises no events. The cases are in moved_directories.py.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh

guard_begin 3
# A replaced directory is emptied only after keep-alives, which a longer session would delay.
NODE_OPTIONS+=" --timeout $DEADLINE --session-timeout 60"
node_launch 1
node_launch 2
node_launch 3 --inotify off
for n in 1 2 3; do
	wait_for node_is_up $n || fail "n$n did not start"
done
wait_for cluster_is_one || fail "they did not become one cluster"
RAFTFSCTL=$RAFTFSCTL must at_length python3 -B tests/cluster/inotify/moved_directories.py \
	"${MNT[1]}" "${MNT[2]}" "${PID[1]}" "${MNT[3]}" "${PID[3]}"
