#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# history_expiry.sh - before the cluster clock has started, a leader with a wrong clock
# expires no version, but a majority of clocks does. Removing small files frees a
# follower's full disk, although the history would keep them.
# long
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/disks.sh
. tests/lib/sh/history.sh
NODE_OPTIONS="--session-timeout $((2 * SLOW))"
level_6=$(tests/lib/sh/released.sh 0.4.0) || { rc=$?; echo "$level_6"; exit "$rc"; }

restart_40_days_later() { # N
	must node_stop "$1"
	LD_PRELOAD=$CLUSTER_DIR/clock.so WRONGCLOCK=$((40 * 86400)) node_launch "$1"
	must wait_for cluster_is_one
}
has_expired() { ctl 1 show "/f@$old" 2>&1 | grep -q "history reaches from"; }
history_is_small() { [ "$(history_bytes)" -le $((4 << 20)) ]; }
takes_writes() { ctl 3 set /again yes 2>/dev/null; }
has_room() { [ "$(mib_free 3)" -ge 30 ]; }

cluster_begin 3
build_preload wrongclock "$CLUSTER_DIR/clock.so"
must mkdir "${DATA[3]}"
cluster_state "mount ${DATA[3]}"
must mount -t tmpfs -o size=300m,mode=0700 raftfs-test "${DATA[3]}"
RAFTFS=$level_6/raftfs cluster_start
must node_stop 3
node_start 3
must wait_for cluster_is_one
must ctl 1 set /f old
old=$(end_version) || exit 1
must ctl 1 set /f new

note "only the leader's clock is ahead"
restart_40_days_later 2
ctl 1 transfer n2
must wait_for is_agreed_leader 2
sleep $((2 * SLOW + 3)) # nothing must happen, for longer than a session
must test "$(ctl 1 show "/f@$old")" = old

note "most clocks are"
restart_40_days_later 1
is_agreed_leader 2 || ctl 1 transfer n2
must wait_for has_expired

note "a follower's disk is full"
head -c 60M /dev/urandom | split -b 1M - "${MNT[1]}/part" || fail "writing"
end_version >/dev/null
must rm "${MNT[1]}"/part*
must test "$(history_bytes)" -gt $((60 << 20))
must wait_for cluster_is_one
must wait_for leave_free 3 2
must wait_for history_is_small
must wait_for has_room
must wait_for takes_writes
