#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# repair_mount.sh - under a guard or systemd, a repair does not cost the mount,
# and nothing of the wrong state outlives it. A node that is damaged again and
# again, or that cannot be repaired, ends. More cases are in repair_mount.py;
# ONLY=NAME runs one of them.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/cases.sh

# The counters of the tree get an unknown version. The next new file needs them.
stop_and_spoil() { # N
	must node_stop "$1"
	must "$BUILD/tests/tools/state_fault" "${DATA[$1]}"/state-* put 66 09
	: >"${LOG[$1]}"
}
exits_with() { # N CODE
	wait_for node_is_gone "$1" || fail "n$1 goes on"
	wait "${PID[$1]}"
	[ $? = "$2" ] || fail "n$1 does not exit with $2"
	PID[$1]=''
	umount -l "${MNT[$1]}" 2>/dev/null
}
boot_ms() { awk '{ printf "%.0f", $1 * 1000 }' /proc/uptime; }

guard_begin 3
NODE_OPTIONS+=" --timeout $((3 * SLOW))"
cluster_start
run_cases tests/cluster/replicas/repair_mount.py
[ -z "${ONLY:-}" ] || exit 0

note "without a guard, but with the socket of systemd"
must ctl 1 set /kept text
stop_and_spoil 3
NOTIFY_SOCKET=$CLUSTER_DIR/notify RAFTFS_REPAIRS="8 $(boot_ms)" \
	NODE_OPTIONS=${NODE_OPTIONS/--supervise/} node_start 3
exec 7<"${MNT[3]}/kept"
must in_time touch "${MNT[1]}/first"
wait_for has_logged 3 'the mount serves the tree again' || fail "n3 has lost its mount"
[ "$(in_time cat <&7)" = text ] || fail "the open file is lost"
exec 7<&-
grep -qz '^RAFTFS_REPAIRS=9 ' "/proc/${PID[3]}/environ" || fail "the repair is not counted"

note "after ten repairs in a row the node ends, and its next start repairs it"
stop_and_spoil 3
RAFTFS_REPAIRS="10 $(boot_ms)" node_launch 3
must in_time touch "${MNT[1]}/second"
exits_with 3 3
must has_logged 3 'repaired 10 times in a row'
node_start 3
must wait_for cluster_is_one
trees_are_equal || fail "the trees differ"

note "a node without peers is not started again"
for n in 3 2 1; do
	must node_stop "$n"
done
NODES=1 PEERS=n1=${ADDR[1]} DATA[1]=$CLUSTER_DIR/alone
cluster_start
stop_and_spoil 1
node_start 1
in_time touch "${MNT[1]}/third" 2>/dev/null && fail "a damaged node makes a file"
exits_with 1 1
! grep -q 'start.* again' "${LOG[1]}" || fail "the node was started again"
