#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# holder_restored.sh - a kept mount never shows another cluster. After --restore or a
# new founding it is replaced, and its users get errors. The directory below it is not
# uncovered meanwhile.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/puppet.sh
. tests/lib/sh/holder.sh

# The mount point lies in a shared mount, as on a host with containers.
share_parent() {
	local parent=$CLUSTER_DIR/shared
	must mkdir "$parent" "$CLUSTER_DIR/peer"
	cluster_state "mount $parent"
	must mount -t tmpfs --make-shared parent "$parent"
	cluster_state "mount $CLUSTER_DIR/peer"
	must mount --bind --make-slave "$parent" "$CLUSTER_DIR/peer"
	MNT[1]=$parent/mount
	must mkdir "${MNT[1]}"
	must touch "${MNT[1]}/below"
}

# Exits when the mount point is in the same mount as its parent. It sends no request to
# the mount, and looks before the holder can go on.
watch_for_gap() {
	local ready
	exec {ready}< <(exec nice -n -20 python3 -c 'import os, select, sys
def mount_of(path):
    fd = os.open(path, os.O_PATH)
    with open(f"/proc/self/fdinfo/{fd}") as info:
        lines = info.readlines()
    os.close(fd)
    return [line for line in lines if line.startswith("mnt_id")]
table, parent = open("/proc/self/mountinfo"), mount_of(os.path.dirname(sys.argv[1]))
print(flush=True)
while mount_of(sys.argv[1]) != parent:
    select.select([], [], [table])' "${MNT[1]}")
	WATCHER=$!
	cluster_state "pid $! ${MNT[1]}"
	must read -r -u "$ready"
	exec {ready}<&-
}

is_replaced_by() { # OPTION...
	container_begin 1
	must ctl 1 snapshot save "$CLUSTER_DIR/backup" >/dev/null
	must node_stop 1
	must rm -r "${DATA[1]}"
	watch_for_gap
	kept_start 1 "$@"
	if kernel_allows 6 5 "the directory below the mount stays covered"; then
		! has_exited "$WATCHER" || fail "the directory below the mount was uncovered"
	fi
	kill -KILL "$WATCHER" 2>/dev/null
	wait "$WATCHER" 2>/dev/null
	gets container ENOTCONN read
	fails_with 'not connected' ls "${BOUND[1]}"
	container_end 1
	must test -e "$CLUSTER_DIR/peer/mount/.raftfs/status"
	must wait_for health_says 1 'OK.*hid'
}

enter_mount_namespace tests/cluster/holder/holder_restored.sh
cluster_begin 1
share_parent
HOLDER_TIMEOUT=$DEADLINE
holder_begin
kept_start 1
is_replaced_by --restore "$CLUSTER_DIR/backup"
[ "$(<"${MNT[1]}/app/file")" = 0 ] || fail "the new mount does not show the backup"
must rm "$CLUSTER_DIR/backup"
is_replaced_by
[ ! -e "${MNT[1]}/app" ] || fail "the new mount shows the old tree"

note "the new mount is kept like the first"
container_begin 1
must node_stop 1
kept_start 1
container_works 1
container_end 1
kept_umount 1
must test -e "$CLUSTER_DIR/peer/mount/below"
must umount "$CLUSTER_DIR/peer" "$CLUSTER_DIR/shared"
