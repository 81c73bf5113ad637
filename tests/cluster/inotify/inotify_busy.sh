#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# alone
# long
# inotify_busy.sh - a new watch hears of a change on another node within a second, also
# on a machine with 100,000 open descriptors. A backlog of events does not slow down
# other programs. raftfs-inotify(7) promises the second. The cases are in inotify_busy.py.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh

guard_begin 3
cluster_start --timeout "$DEADLINE"
must at_length python3 -B tests/cluster/inotify/inotify_busy.py "${MNT[1]}" "${MNT[2]}" "${PID[1]}"
