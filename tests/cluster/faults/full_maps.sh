#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# full_maps.sh - while the data disks are nearly full, stores into a memory map
# that fill no hole are still written. However many there are, they leave room
# for removals.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/disks.sh

DISK_MIB=300
FILE_MIB=128 # of zeros, which the database compresses to almost nothing

# Stores random bytes, and has the kernel write them all back at once.
stores() { # FILE MIB
	in_time python3 - "$@" 2>"$CLUSTER_DIR/error" <<'END'
import mmap, os, sys
size = int(sys.argv[2]) << 20
memory = mmap.mmap(os.open(sys.argv[1], os.O_RDWR), size)
memory[:] = os.urandom(size)
memory.flush()
END
}
lacked_space() { grep -q 'No space left' "$CLUSTER_DIR/error"; }
# The kernel may begin to write back before all stores are made. The next one then gets SIGBUS.
expect_lost_stores() { # FILE MIB
	stores "$@"
	local code=$?
	[ "$code" = $((128 + $(kill -l BUS))) ] || lacked_space ||
		fail "stores into $1 ended with exit code $code: $(cat "$CLUSTER_DIR/error")"
}

writes() { echo x 2>"$CLUSTER_DIR/error" >>"${MNT[$1]}/probe"; }
# A node first frees space by dropping its log, up to two segments.
is_filled() { # N
	local log_mib
	log_mib=$(du -sm "${DATA[$1]}/log" 2>/dev/null | cut -f 1)
	leave_free "$1" 8 && ((log_mib <= 33)) && [[ $(status_of "$1" disk) == *"nearly full"* ]]
}
is_refused() { ! writes "$1" && lacked_space; }

cluster_begin 3
for ((i = 1; i <= NODES; i++)); do
	mkdir "${DATA[i]}"
	cluster_state "mount ${DATA[i]}"
	mount -t tmpfs -o "size=${DISK_MIB}m,mode=0700" raftfs-test "${DATA[i]}" ||
		skip "needs to mount a tmpfs"
done
# RocksDB pauses for 5 s, which is the default timeout, whenever a compaction has filled the disk.
cluster_start --timeout 30s
for ((i = 1; i <= NODES; i++)); do
	wait_for test -s "${DATA[i]}/reserve-start" || fail "n$i has no reserve"
done
must dd if=/dev/zero of="${MNT[1]}/zeros" bs=1M count=$FILE_MIB status=none
must truncate -s 1M "${MNT[1]}/hole"

note "the disk of n1 is nearly full"
wait_for is_filled 1 && wait_for is_refused 1 || fail "n1 takes writes"
stores "${MNT[1]}/zeros" 1 || fail "n1: $(cat "$CLUSTER_DIR/error")"
! cmp -s -n 4096 "${MNT[2]}/zeros" /dev/zero || fail "n2 lacks the stores"
expect_lost_stores "${MNT[1]}/hole" 1
cmp -s -n $((1 << 20)) "${MNT[2]}/hole" /dev/zero || fail "n1 takes stores into a hole"

note "two disks are nearly full"
make_leader 3 # a leader would notice at once that its own margin is gone
wait_for is_filled 2 && wait_for is_filled 1 && wait_for is_refused 3 ||
	fail "n3 takes writes"
stores "${MNT[3]}/zeros" 1 || fail "n3: $(cat "$CLUSTER_DIR/error")"

note "n3 stores more than fits, while the last report of n1 says that there is room"
node_freeze 1
expect_lost_stores "${MNT[3]}/zeros" $FILE_MIB
node_thaw 1
for ((i = 1; i <= NODES; i++)); do
	must in_time chmod "60$i" "${MNT[i]}/hole"
done
must in_time rm "${MNT[1]}/zeros"

must rm "${DATA[1]}"/filler.* "${DATA[2]}"/filler.*
for ((i = 1; i <= NODES; i++)); do
	wait_for writes "$i" || fail "n$i: writes do not resume"
done
trees_are_equal || fail "the trees differ"
note "stores in place went on, and left room for a removal"
