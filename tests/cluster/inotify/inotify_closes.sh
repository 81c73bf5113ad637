#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# inotify_closes.sh - CLOSE_WRITE on another node means that the writer has closed the
# file, and raising it keeps no program from starting. The cases are in
# inotify_closes.py.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh

guard_begin 3
cluster_start --timeout "$DEADLINE" --session-timeout 1h
RAFTFSCTL=$RAFTFSCTL must at_length python3 -B tests/cluster/inotify/inotify_closes.py \
	"${MNT[1]}" "${MNT[2]}" "${PID[1]}" "${PID[2]}"
! grep 'inotify has missed' "${LOG[@]}" || fail "events were left out"
