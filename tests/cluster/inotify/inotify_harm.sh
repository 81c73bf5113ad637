#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# inotify_harm.sh - raising the events of inotify(7) changes no result of any call,
# and detaches no mount. n1 is watched, n2 makes the changes, and n3 raises no
# events, for comparison. The cases are in inotify_harm.py.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh

guard_begin 3
NODE_OPTIONS+=" --timeout $DEADLINE --session-timeout 1h"
node_launch 1
node_launch 2
node_launch 3 --inotify off
for n in 1 2 3; do
	wait_for node_is_up $n || fail "n$n did not start"
done
wait_for cluster_is_one || fail "they did not become one cluster"
RAFTFSCTL=$RAFTFSCTL must at_length python3 -B tests/cluster/inotify/inotify_harm.py \
	"${MNT[1]}" "${MNT[2]}" "${PID[1]}" "${MNT[3]}"
! grep 'inotify has missed' "${LOG[@]}" || fail "events were left out"
