#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# alone
# long
# inotify_load.sh - a change on another node reaches a watcher within a second on a machine with
# 2,000 processes, and within five seconds at a load of 20, as raftfs-inotify(7) promises. It prints
# the delays. The watcher, its node and the 20 busy processes share one CPU. The cases are in
# inotify_load.py.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh

guard_begin 3
cluster_start --timeout "$DEADLINE" --session-timeout 1h
leads 2 || must ctl 2 transfer n2
must at_length python3 -B tests/cluster/inotify/inotify_load.py "${MNT[1]}" "${MNT[2]}" "${PID[1]}"
