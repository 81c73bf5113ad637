#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# full_copies.sh - the same as full.sh for a file system that copies on write
# (btrfs), where even overwriting a file needs free space. A full disk ends
# no daemon, rm works, writes are refused, and all goes on once there is
# space. The same holds when a quota is used up, although the file system
# still reports free space.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

DISK_MIB=300

# Takes all free space at once. Otherwise the node's reserve would be taken,
# too, when the node gives it back.
fill() { # FILE
	local mib
	mib=$(($(df --output=avail "${1%/*}" | tail -n 1) / 1024))
	until fallocate -l "${mib}M" "$1" 2>/dev/null; do
		mib=$((mib - 1))
		[ "$mib" -gt 0 ] || fail "no room to fill"
	done
	note "filled with $mib MiB"
}

is_refused() { # n1 takes no new data
	! in_time dd if=/dev/zero of="${MNT[1]}/more" bs=64k count=1 \
		2>"$CLUSTER_DIR/dd" && grep -q 'No space left' "$CLUSTER_DIR/dd"
}
takes_more() {
	in_time dd if=/dev/zero of="${MNT[1]}/more" bs=64k count=1 2>/dev/null
}

goes_on_when_full() { # FILE: the file that fills the disk
	local i
	wait_for is_refused || fail "not refused: $(cat "$CLUSTER_DIR/dd")"
	for i in 1 2 3 4; do
		must in_time rm "${MNT[1]}/kept.$i"
	done
	! node_is_gone 1 || fail "n1 ended on a full disk"
	must rm "$1"
	wait_for takes_more || fail "writes do not resume"
}

cluster_begin 1
command -v mkfs.btrfs >/dev/null || skip "needs btrfs-progs"
truncate -s "${DISK_MIB}M" "$CLUSTER_DIR/disk"
must mkfs.btrfs -q --mixed "$CLUSTER_DIR/disk" >/dev/null
mkdir "$CLUSTER_DIR/btrfs"
cluster_state "mount $CLUSTER_DIR/btrfs"
mount -o loop "$CLUSTER_DIR/disk" "$CLUSTER_DIR/btrfs" 2>/dev/null ||
	skip "needs to mount btrfs from a loop device"
must btrfs -q subvolume create "$CLUSTER_DIR/btrfs/n1"
DATA[1]=$CLUSTER_DIR/btrfs/n1/data
cluster_start

for i in 1 2 3 4; do echo "$i" >"${MNT[1]}/kept.$i"; done
note "another program takes all the room"
fill "$CLUSTER_DIR/btrfs/filler"
goes_on_when_full "$CLUSTER_DIR/btrfs/filler"

for i in 1 2 3 4; do echo "$i" >"${MNT[1]}/kept.$i"; done
note "another program uses up the quota"
must btrfs quota enable "$CLUSTER_DIR/btrfs"
must btrfs qgroup limit 200M "$CLUSTER_DIR/btrfs/n1"
fill "$CLUSTER_DIR/btrfs/n1/filler"
goes_on_when_full "$CLUSTER_DIR/btrfs/n1/filler"
node_stop 1 || fail "n1 ended with exit code $?"
note "a full disk that copies on write ended nothing"
