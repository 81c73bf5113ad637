#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# powercut_disks.sh - acknowledged writes survive a power cut on real file systems,
# whichever way the log has written them: past the page cache or through it, and
# into segments that were filled with zeros or only allocated.
#
# The power cut is a shutdown of the file system that writes neither data nor
# its journal. The short half has ext4; the long one adds XFS, and both with
# sectors of 4 KiB.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

disk_mount() {
	local device
	device=$(losetup --find --show --sector-size "$SECTOR_BYTES" "$image" 2>/dev/null) ||
		skip "needs a loop device"
	mount "$device" "$disk" 2>/dev/null
	losetup --detach "$device" # takes effect with the unmount
	mountpoint -q "$disk" || skip "needs to mount $TYPE"
}

start_node() {
	disk_mount
	node_start 1
	wait_for cluster_is_one || fail "$TYPE: no leader"
}

power_cut() {
	node_kill9 1
	# FS_IOC_SHUTDOWN with FS_SHUTDOWN_FLAGS_NOLOGFLUSH
	must python3 -c 'import fcntl, os, struct, sys
fcntl.ioctl(os.open(sys.argv[1], os.O_RDONLY), 0x8004587d, struct.pack("I", 2))' "$disk"
	umount -l "${MNT[1]}" 2>/dev/null
	wait_for umount "$disk" || fail "the disk stays in use"
}

has_direct_file() {
	local flags
	while read -r _ flags; do
		((flags & O_DIRECT)) && return
	done < <(grep -h ^flags: "/proc/${PID[1]}"/fdinfo/* 2>/dev/null)
	return 1
}

append() { # MIB LINES: to the file in the tree, and to the expected one
	local i
	head -c "$1M" /dev/urandom >"$CLUSTER_DIR/more"
	must in_time dd if="$CLUSTER_DIR/more" of="${MNT[1]}/file" \
		bs=1M oflag=append conv=notrunc status=none
	cat "$CLUSTER_DIR/more" >>"$expected"
	for ((i = 0; i < $2; i++)); do
		must echo "line $i" >>"${MNT[1]}/file"
		echo "line $i" >>"$expected"
	done
}

survives() { # WHAT
	has_direct_file || fail "$TYPE: the log does not bypass the page cache"
	power_cut
	start_node
	cmp "$expected" "${MNT[1]}/file" ||
		fail "$TYPE, sectors of $SECTOR_BYTES bytes: lost $1"
}

try_disk() { # TYPE SECTOR_BYTES MKFS_OPTION...
	TYPE=$1 SECTOR_BYTES=$2
	shift 2
	rm -f "$image" "$expected"
	truncate -s 1G "$image"
	must "mkfs.$TYPE" -q "$@" "$image"
	start_node
	append 0 20
	survives "small records in a segment of zeros"
	append 34 0 # the third segment is the first allocated one
	survives "large records in an allocated segment"
	append 1 150
	survives "small records in an allocated segment"
	node_stop 1 || fail "n1 ended with exit code $?"
	wait_for umount "$disk" || fail "the disk stays in use"
	note "$TYPE with sectors of $SECTOR_BYTES bytes lost nothing"
}

cluster_begin 1
O_DIRECT=$(python3 -c 'import os; print(os.O_DIRECT)')
image=$CLUSTER_DIR/image
disk=$CLUSTER_DIR/disk
expected=$CLUSTER_DIR/expected
mkdir "$disk"
cluster_state "mount $disk"
DATA[1]=$disk/data

try_disk ext4 512 -b 4096
if [ -n "${LONG:-}" ]; then
	command -v mkfs.xfs >/dev/null || skip "needs xfsprogs"
	try_disk ext4 4096 -b 4096
	try_disk xfs 512
	try_disk xfs 4096 -s size=4096
fi
