#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# history_expiry.sh - removing small files frees a follower's full disk, although the history
# would keep them.
# long
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/disks.sh
. tests/lib/sh/history.sh
NODE_OPTIONS="--session-timeout $((2 * SLOW))"

history_is_large() { [ "$(history_bytes)" -gt $((60 << 20)) ]; }
history_is_small() { [ "$(history_bytes)" -le $((4 << 20)) ]; }
takes_writes() { ctl 3 set /again yes 2>/dev/null; }
has_room() { [ "$(mib_free 3)" -ge 30 ]; }

cluster_begin 3
must mkdir "${DATA[3]}"
cluster_state "mount ${DATA[3]}"
must mount -t tmpfs -o size=300m,mode=0700 raftfs-test "${DATA[3]}"
cluster_start

head -c 60M /dev/urandom | split -b 1M - "${MNT[1]}/part" || fail "writing"
end_version >/dev/null
must rm "${MNT[1]}"/part*
must wait_for history_is_large
must wait_for cluster_is_one
must wait_for leave_free 3 2
must wait_for history_is_small
must wait_for has_room
must wait_for takes_writes
