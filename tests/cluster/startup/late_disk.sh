#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# late_disk.sh - a node whose data disk is not mounted neither founds a cluster below its mount
# point nor starts from an old copy there. It says what it waits for, lets calls fail
# meanwhile, and serves the old tree when the disk comes.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/holder.sh

# The test has an /etc/fstab and a /var/lib of its own.
[ -e /etc/fstab ] || skip "needs /etc/fstab"
enter_mount_namespace tests/cluster/startup/late_disk.sh
cluster_begin 1
TREE=${MNT[1]} DISK=$CLUSTER_DIR/disk PLACE="$CLUSTER_DIR/a place" CONF=$CLUSTER_DIR/conf
RECORDS=/var/lib/raftfs.disks
cluster_state "mount $TREE"
cluster_state "processes $CONF"
must mkdir -m 700 "$DISK" "$PLACE"
must touch "$CLUSTER_DIR/fstab"
must mount --bind "$CLUSTER_DIR/fstab" /etc/fstab
[[ $TOP$CLUSTER_DIR != */var/lib/* ]] || skip "cannot run below /var/lib"
must mount -t tmpfs tmpfs /var/lib

fstab() { echo "$DISK ${PLACE// /\\040}/ none $1 0 0" >"$CLUSTER_DIR/fstab"; } # OPTIONS
configure() { # DATA [LINE...]
	DATA[1]=$1
	printf '%s\n' "mountpoint = $TREE" "data = $1" "timeout = $((500 * SLOW))ms" \
		"${@:2}" >"$CONF"
}
reports() { grep -c 'starts only when its data disk' "${LOG[1]}"; }
has_reported() { [ "$(reports)" -gt "$REPORTS" ]; }
launch() { # [OPTION...]
	touch "${LOG[1]}"
	REPORTS=$(reports)
	"$RAFTFS" -f --config "$CONF" "$@" >>"${LOG[1]}" 2>&1 </dev/null &
	PID[1]=$!
	cluster_state "pid $! $CONF"
}
disk_comes() { must mount --bind "$DISK" "$PLACE"; }
disk_goes() { must wait_for umount --quiet "$PLACE"; }
has_old_tree() { [ "$(in_time cat "$1/key" 2>/dev/null)" = old ]; } # DIRECTORY
is_unmounted() { ! node_is_mounted 1; }
waits() { # WHO_EXPECTS_IT
	must wait_for has_reported
	must node_is_mounted 1
	must health_says 1 "^CRITICAL: .* is not mounted at $PLACE/*, where $1.* expects it"
	! in_time touch "$TREE/new" 2>/dev/null || fail 'the mount takes a write'
}
serves_after_the_disk() {
	disk_comes
	must wait_for has_old_tree "$TREE"
	must wait_for health_says 1 '^OK'
}
stop() { must node_stop 1 && must wait_for is_unmounted && disk_goes; }
nothing_is_on_the_root_disk() { must test -z "$(find "$PLACE" "$TREE" -mindepth 1)"; }

# The name of the node is not that of the host, so only its disk can tell it.
found() {
	configure "$PLACE/below/data" "peers = n1=${ADDR[1]}"
	disk_comes
	launch --id n1 --timeout "$DEADLINE"
	must wait_for node_is_up 1
	must ctl 1 set /key old
	stop
}

fstab_names_the_disk() {
	fstab bind,nofail
	launch
	waits /etc/fstab
	must mkdir "$CLUSTER_DIR/bound"
	must mount --bind --no-canonicalize "$TREE" "$CLUSTER_DIR/bound"
	serves_after_the_disk
	must has_old_tree "$CLUSTER_DIR/bound"
	must umount "$CLUSTER_DIR/bound"
	stop
	nothing_is_on_the_root_disk
}

a_waiting_node_can_be_stopped() {
	launch
	waits /etc/fstab
	must node_stop 1
	must wait_for is_unmounted
	launch
	waits /etc/fstab
	must wait_for umount --quiet --no-canonicalize "$TREE"
	must wait_for node_is_gone 1
	nothing_is_on_the_root_disk
}

a_start_in_the_background_returns() {
	local said
	said=$(in_time "$RAFTFS" --config "$CONF" 2>&1) || fail "$said"
	[[ $said == *'is not mounted'*'starts only when its data disk'* ]] || fail "$said"
	waits /etc/fstab
	serves_after_the_disk
	must wait_for umount --quiet "$TREE"
	disk_goes
}

the_mount_point_may_be_on_that_disk() {
	local tree=$PLACE/tree
	TREE=$tree configure "${DATA[1]}" 'keep-mount = yes' "holder = $CLUSTER_DIR/holder"
	cluster_state "processes $CLUSTER_DIR/holder"
	! "$RAFTFS" --hold --check-config "$CONF" || fail 'the holder would mount'
	launch
	must wait_for has_reported
	nothing_is_on_the_root_disk
	disk_comes
	must wait_for has_old_tree "$tree"
	must wait_for umount --quiet "$tree"
	must wait_for node_is_gone 1
	disk_goes
	configure "${DATA[1]}"
}

a_successor_waits_for_a_disk_that_has_gone() {
	disk_comes
	launch --supervise
	must wait_for has_old_tree "$TREE"
	must wait_for health_says 1 '^OK'
	must umount --lazy "$PLACE"
	must kill -KILL "$(daemon_of 1)"
	waits /etc/fstab
	serves_after_the_disk
	stop
	nothing_is_on_the_root_disk
}

a_restoration_is_refused() {
	local said
	said=$(in_time "$RAFTFS" --config "$CONF" --restore /dev/null 2>&1)
	[[ $? = 2 && $said == *'mount it first' ]] || fail "$said"
}

# A script mounts the disk, and the path leads there through a symbolic link.
the_record_names_the_disk() {
	fstab bind,noauto
	must mkdir "$RECORDS"
	must ln -s "$PLACE/below/data" "$CLUSTER_DIR/link"
	configure "$CLUSTER_DIR/link"
	launch_with_disk
	launch --supervise
	waits "$RECORDS/"
	serves_after_the_disk
	stop
	nothing_is_on_the_root_disk
}
launch_with_disk() { disk_comes && launch && must wait_for has_old_tree "$TREE" && stop; }

a_copy_on_the_root_disk_needs_the_record_removed() {
	must cp -a "$DISK/below" "$PLACE/"
	launch
	waits "$RECORDS/"
	must rm "$RECORDS"/*
	must wait_for has_old_tree "$TREE"
	must node_stop 1
}

for part in found fstab_names_the_disk a_waiting_node_can_be_stopped \
	a_start_in_the_background_returns the_mount_point_may_be_on_that_disk \
	a_successor_waits_for_a_disk_that_has_gone a_restoration_is_refused \
	the_record_names_the_disk a_copy_on_the_root_disk_needs_the_record_removed; do
	note "$part"
	"$part"
done
