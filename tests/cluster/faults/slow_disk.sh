#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# alone
# slow_disk.sh - if the leader's disk writes 10 MB/s, copies fail no call and cause no
# election. The disk is ext4 on a loop device over tests/tools/volatile_disks.c.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/holder.sh

copy() { # N WRITERS MIB
	note "$2 times $3 MiB on n$1"
	head -c "$3M" /dev/urandom >"$CLUSTER_DIR/source"
	seq "$2" | at_length xargs -P "$2" -I {} cp "$CLUSTER_DIR/source" "${MNT[$1]}/$1.{}" ||
		fail "a copy has failed"
	[ "$(status_of 2 term)" = "$term" ] || fail "there was an election"
}
syncs_within() { # SECONDS
	ctl 1 metrics | sed -n "s/^raftfs_log_sync_seconds_bucket{le=\"$1\"} //p"
}

enter_mount_namespace tests/cluster/faults/slow_disk.sh
drop_inherited_mounts
cluster_begin 3
losetup --find >/dev/null 2>&1 || skip "needs loop devices"
command -v mkfs.ext4 >/dev/null || skip "needs mkfs.ext4"
image=$CLUSTER_DIR/image devices=$CLUSTER_DIR/devices disk=$CLUSTER_DIR/disk
for directory in "$devices" "$disk"; do
	mkdir "$directory"
	cluster_state "mount $directory"
done
truncate -s 4G "$image"
must mkfs.ext4 -q -E lazy_itable_init=0,lazy_journal_init=0 "$image"
DISK_MB_PER_S=10 "$BUILD/tests/tools/volatile_disks" "$devices" 1 0 "$image" >/dev/null &
cluster_state "pid $! $devices"
wait_for test -e "$devices/1" || fail "the disk does not appear"
must mount -o loop "$devices/1" "$disk"
DATA[1]=$disk/data
cluster_start
make_leader 1
term=$(status_of 1 term)

# A sync behind a whole table would take 1.6 s, and this copy makes about ten tables.
copy 1 1 120
slow=$(($(syncs_within +Inf) - $(syncs_within 1)))
[ "$slow" -le 4 ] || fail "$slow syncs of the log took over a second"
# These writers do not wait for the slow disk unless the leader makes them.
copy 2 4 20

must node_stop 1
must wait_for umount "$disk"
must wait_for umount "$devices"
