#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# powercut_caches.sh - no acknowledged change is lost, and no node finds damage, if
# all nodes lose their power at once, and with it the write caches of their disks.
#
# The data directories lie on ext4, XFS or btrfs, on loop devices over
# tests/tools/volatile_disks.c. A cut comes while every node writes. It drops the
# caches, or tears them in pieces of 512 or 4,096 bytes. Every other time, a second
# cut comes during the recovery. All nodes have the same file system, because a
# majority would hide what one node loses.
#
# The test would notice a missing sync. To show that, it must fail with a daemon
# that does not sync after a direct write.
#
# Variables: ROUNDS for each file system (1; with LONG 23, which makes 105 cuts),
# TYPES, SEED.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/holder.sh

[ -z "${LONG:-}" ] || ROUNDS=${ROUNDS:-23}
ROUNDS=${ROUNDS:-1}
TYPES=${TYPES:-ext4 xfs btrfs}
SEED=${SEED:-1}
RANDOM=$SEED
PIECES=(512 4096 0 512 512 4096 512)
DAMAGE='lost its tail|damaged|but the log begins after|does not open|diverged'
steps=tests/cluster/faults/powercut_caches.py
cuts=0

make_disks() {
	local i options=()
	[ "$type" != ext4 ] || options=(-b 4096 -E 'lazy_itable_init=0,lazy_journal_init=0')
	for i in 1 2 3; do
		rm -f "$CLUSTER_DIR/image.$i"
		truncate -s 1G "$CLUSTER_DIR/image.$i"
		must "mkfs.$type" -q "${options[@]}" "$CLUSTER_DIR/image.$i" >/dev/null
	done
}

power_on() {
	local i
	piece=${PIECES[cuts % ${#PIECES[@]}]}
	# XFS may refuse to mount if a block of one of its directories is torn.
	[ "$type $piece" != "xfs 512" ] || piece=4096
	"$BUILD/tests/tools/volatile_disks" "$devices" $((SEED + cuts)) "$piece" \
		"$CLUSTER_DIR"/image.[123] >"$CLUSTER_DIR/caches" &
	disks=$!
	cluster_state "pid $disks $devices"
	wait_for test -e "$devices/1" || fail "the disks do not appear"
	for i in 1 2 3; do
		must mount -t "$type" -o loop "$devices/$i" "$CLUSTER_DIR/disk.$i"
	done
}

launch_nodes() {
	local i
	for i in 1 2 3; do
		node_launch "$i"
		disown "${PID[i]}" # or the shell reports that it was killed
	done
}

# The disks stand still while the daemons are killed, so nothing is acknowledged after
# the cut.
power_cut() { # WHEN
	local i
	kill -STOP "$disks"
	kill -KILL "${PID[@]}"
	kill -USR1 "$disks"
	kill -CONT "$disks"
	for i in 1 2 3; do
		wait_for node_is_gone "$i" || fail "n$i survived SIGKILL"
		PID[i]=''
		umount -l "${MNT[i]}" 2>/dev/null
		wait_for umount "$CLUSTER_DIR/disk.$i" 2>/dev/null || fail "disk $i stays in use"
	done
	wait_for umount "$devices" 2>/dev/null || fail "a loop device stays in use"
	wait "$disks" || fail "the disks have failed"
	note "$type: cut $1, pieces of $piece: $(tail -n 1 "$CLUSTER_DIR/caches")"
	cuts=$((cuts + 1))
}

has_written() { [ "$(wc -l <"$CLUSTER_DIR/acknowledged.$1")" -ge "$2" ]; } # N STEPS
cut_during_writes() { # BYTES
	local i writers=() count=$((20 + RANDOM % 60))
	for i in 1 2 3; do
		: >"$CLUSTER_DIR/acknowledged.$i"
		# By a relative name, no write can land below a mount that has gone.
		env -C "${MNT[i]}" python3 "$TOP/$steps" write "steps$i" "$1" \
			>>"$CLUSTER_DIR/acknowledged.$i" 2>"$CLUSTER_DIR/errors.$i" &
		writers+=($!)
	done
	for i in 1 2 3; do
		wait_for has_written "$i" "$count" ||
			fail "the writer of n$i is stuck: $(<"$CLUSTER_DIR/errors.$i")"
	done
	power_cut "during writes"
	wait "${writers[@]}"
}

cut_during_recovery() {
	power_on
	kill -USR2 "$disks"
	launch_nodes
	wait_for unless_damaged grep -q stalled "$CLUSTER_DIR/caches" ||
		fail "$type: the nodes do not recover"
	power_cut "during a recovery"
}

finds_damage() { grep -E "$DAMAGE" "${LOG[@]}"; }
all_are_mounted() { node_is_mounted 1 && node_is_mounted 2 && node_is_mounted 3; }
unless_damaged() { finds_damage >/dev/null || "$@"; }
boot() { # false: a node has found damage
	power_on
	launch_nodes
	wait_for unless_damaged all_are_mounted || fail "$type: a node does not start"
	wait_for unless_damaged cluster_is_one || fail "$type: they are not one cluster"
	! finds_damage
}

has_every_step() {
	local i
	for i in 1 2 3; do
		in_time python3 "$steps" check "${MNT[i]}/steps$i" \
			"$(tail -n 1 "$CLUSTER_DIR/acknowledged.$i")"
		case $? in
		0) ;;
		3) return 1 ;;
		*) fail "$type: the files of n$i cannot be checked" ;;
		esac
	done
}

# Small records of the log are direct writes. Large ones go through the page cache, and
# in the long half they lead to new segments, flushes and cuts of the log.
survives() { # ROUNDS BYTES...
	local round sizes=("${@:2}")
	make_disks
	boot || fail "$type: damage before the first cut"
	for ((round = 0; round < $1; round++)); do
		cut_during_writes "${sizes[round % ${#sizes[@]}]}"
		((round % 2 == 1)) || cut_during_recovery
		boot && has_every_step && trees_are_equal || return 1
	done
}

# A copy of a mount in another namespace keeps its disk in use. That holds for the disks of
# this test, and for those of others.
enter_mount_namespace tests/cluster/faults/powercut_caches.sh
awk '$2 ~ /\/raftfs-test\./ { print $2 }' /proc/mounts | tac |
	xargs -r umount --lazy --no-canonicalize
cluster_begin 3
losetup --find >/dev/null 2>&1 || skip "needs loop devices"
for type in $TYPES; do
	command -v "mkfs.$type" >/dev/null || skip "needs mkfs.$type"
	grep -qw "$type" /proc/filesystems || modprobe -q "$type" || skip "needs to mount $type"
done
# A writer ends at its first error. But if nodes find damage, cluster_is_one must return in time.
NODE_OPTIONS+=" --timeout $((DEADLINE / 2))"
devices=$CLUSTER_DIR/devices
for directory in "$devices" "$CLUSTER_DIR"/disk.{1,2,3}; do
	mkdir "$directory"
	cluster_state "mount $directory"
done
for n in 1 2 3; do
	DATA[n]=$CLUSTER_DIR/disk.$n/data
done

for type in $TYPES; do
	survives "$ROUNDS" 130000 1500000 2000 || fail "$type has not survived a power cut"
	[ -z "${LONG:-}" ] || must ctl 1 verify
	power_cut "at the end"
done

type=ext4 PIECES=(0) RAFTFS=$RAFTFS_BUILD/tests/tools/raftfs-nodirectsync
! survives 10 2000 || fail "a daemon that does not sync direct writes has lost nothing"
note "a daemon that does not sync direct writes is caught"
power_cut "at the end"
