#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# alone
# stall.sh - while the leader's disk stalls, its reads and heartbeats go on, and
# the followers commit without it. If the stall lasts, another node takes over.
# If a majority needs the stalled disk, the leader's health is critical for that long.
# The disk is a filesystem in a process (tests/tools/lossy_fs.c) that is stopped.
# No heartbeat may be later than the election timeout of 0.6 s (docs/sites.md).
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

declare -a DISK
has_lease() { cat "${MNT[l]}/old" >/dev/null && [ "$(status_of "$l" read-lease-ms)" -gt 0 ]; }
has_lost_office() { [ "$(status_of "$f" term)" -gt "$term" ]; }
write() { echo "$2" | in_time tee "${MNT[$1]}/new" >/dev/null; }
only_warns() { [[ $(ctl "$1" health) = WARNING* ]]; } # N
thaw_disks() { # CODE, which is returned
	kill -CONT "${DISK[@]}" 2>/dev/null
	return "$1"
}

cluster_begin 3
for i in 1 2 3; do
	mkdir -p "${DATA[i]}"
	cluster_state "mount ${DATA[i]}"
	"$BUILD/tests/tools/lossy_fs" "${DATA[i]}" &
	DISK[i]=$!
	cluster_state "pid ${DISK[i]} ${DATA[i]}"
	wait_for grep -qF " ${DATA[i]} " /proc/self/mountinfo || fail "no disk under n$i"
done
trap 'thaw_disks $?; cluster_end' EXIT
cluster_start
l=$(the_leader) && f=$(follower "$l") || exit 1
term=$(status_of "$l" term)
echo old >"${MNT[l]}/old"
must write "$l" 0
wait_for has_lease || fail "the leader gets no read lease"

note "a stall that is longer than any election timeout"
freeze "${DISK[l]}"
end=$(($(milliseconds) + 1300))
while [ "$(milliseconds)" -lt "$end" ]; do
	must write "$f" 1
	[ "$(in_time cat "${MNT[l]}/old")" = old ] || fail "the leader does not read"
done
must kill -CONT "${DISK[l]}"
[ "$(cat "${MNT[l]}/new")" = 1 ] || fail "the leader lacks a write"
! has_lost_office || fail "the stall has caused an election"

note "a stall that lasts"
freeze "${DISK[l]}"
must write "$f" 2
wait_for has_lost_office || fail "the leader keeps its office"
must write "$f" 3
must kill -CONT "${DISK[l]}"
must wait_for cluster_is_one
trees_are_equal || fail "the trees differ"

note "a stall of a follower that the majority needs"
must node_stop "$l"
node_start "$l" --timeout 2
make_leader "$l"
await_serving "$l"
must node_stop $((6 - l - f))
freeze "${DISK[f]}"
! write "$l" 4 2>/dev/null || fail "a write succeeds without a majority of disks"
mentions 2 'CRITICAL: writes time out' ctl "$l" health
must kill -CONT "${DISK[f]}"
wait_for only_warns "$l" || fail "without further writes: $(ctl "$l" health)"
node_start $((6 - l - f))
for i in 1 2 3; do
	must node_stop "$i"
	must umount "${DATA[i]}"
done
