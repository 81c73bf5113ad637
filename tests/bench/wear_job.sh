#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# wear_job.sh - starts one system with a disk of its own for one replica, ages its tree, and
# runs the loads in turn. wear.sh calls it and sets its variables.
#
# usage: tests/bench/wear_job.sh SYSTEM LOAD...
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/bench/installed.sh
. tests/bench/workloads.sh
. tests/bench/link.sh
. tests/bench/peers.sh

SYSTEM=$1
SPEEDUP=5
HISTORY_BYTES=$((AGED_FILES * 3000))
declare -A REPLICA=([raftfs]=d1 [local]=a [etcd]=m1 [moosefs]=server1 [glusterfs]=brick1)

wear_load() { must python3 -B tests/bench/wear_load.py "$@"; }

# Lazy initialization would write in the background.
make_disk() {
	must truncate -s 4G "$CLUSTER_DIR/image"
	must mkfs.ext4 -q -m 0 -E lazy_itable_init=0,lazy_journal_init=0 "$CLUSTER_DIR/image"
	cluster_state "mount $DISK"
	must mount --no-mtab --mkdir -o loop,noatime "$CLUSTER_DIR/image" "$DISK"
	must rmdir "$DISK/lost+found"
}
kib_written() {
	bounded sync --file-system "$DISK"
	awk '{ printf "%.0f", $7 / 2 }' "/sys/dev/block/$(stat -c %Hd:%Ld "$DISK")/stat"
}
await_quiet_disk() {
	local before=-1 now end=$((SECONDS + WORK_DEADLINE))
	while now=$(kib_written) && ((now != before)); do
		((SECONDS < end)) || fail "the disk does not come to rest"
		before=$now
		sleep "$((WEAR_SECONDS < 15 ? WEAR_SECONDS : 15))"
	done
}

history_is_full() {
	local used
	used=$(ctl 1 limits --json | grep -oE '"history_bytes_used": *[0-9]+') || exit 1
	((${used##*[ :]} >= HISTORY_BYTES * 4 / 5))
}
# A stop flushes the database, so that the load is not charged for that.
restart_n1() {
	must node_stop 1
	node_start 1
	await_serving 1
}
# One interval cannot fill the history, so each later pass changes a quarter of the files.
age_raftfs() {
	local pass=0 files=$AGED_FILES
	must ctl 1 limits --history-bytes "$HISTORY_BYTES" --history-interval 1s
	until history_is_full; do
		((++pass <= 8)) || fail "the history does not fill"
		wear_load age "$CLUSTER_DIR/tree" "$files"
		RAFTFS_YES=1 bounded "$RAFTFSCTL" --data "$DISK" \
			apply "$CLUSTER_DIR/tree/aged" /aged >/dev/null
		sleep 1.1 # until the next interval of the history
		files=$((AGED_FILES / 4))
	done
	must ctl 1 limits --history-interval 60s
	restart_n1
}

is_nearly_full() { [[ $(ctl 1 status) != *$'\ndisk: ok'* ]]; }
leave_free() { # MIB
	local mib
	mib=$(($(df --output=avail -m "$DISK" | tail -n 1) - $1))
	((mib <= 0)) || must fallocate -l "${mib}M" "$(mktemp "$DISK/filler.XXXXXX")"
}
# The node then drops most of its history, and that space must be taken, too.
fill_disk() {
	for _ in 1 2; do
		leave_free 48
		[ "$SYSTEM" = raftfs ] || return 0
		wait_for is_nearly_full || fail "the node does not report a nearly full disk"
		await_quiet_disk
	done
}

measure() { # LOAD SECONDS SPEEDUP
	local before count after
	before=$(kib_written) && count=$(wear_load "$1" "$TREE" "$2" "$3") &&
		after=$(kib_written) || exit 1
	echo "$3 $SYSTEM $1 $(((after - before) * 1000 / count))e-3" >>"$FIGURES"
}

[[ " $PEER_NAMES " != *" $SYSTEM "* ]] || enter_namespaces tests/bench/wear_job.sh "$@"
shift
# All trees age at once, so a call can wait long. Only bytes are measured here.
NODE_OPTIONS="--timeout 60 $NODE_OPTIONS"
if [ "$SYSTEM" = raftfs ]; then installed_begin "$VOTERS"; else cluster_begin 0; fi
DISK=$CLUSTER_DIR/${REPLICA[$SYSTEM]} MOUNT=$CLUSTER_DIR/a OTHER_MOUNT=$CLUSTER_DIR/b
TREE=${MNT[1]:-$MOUNT}
must mkdir "$MOUNT" "$OTHER_MOUNT"
make_disk
if [ "$SYSTEM" = raftfs ]; then
	# shellcheck disable=SC2119 # the options are in NODE_OPTIONS
	cluster_start
	age_raftfs
else
	if [ "$SYSTEM" != local ]; then
		cluster_state "mount $MOUNT"
		cluster_state "mount $OTHER_MOUNT"
		"start_$SYSTEM"
	fi
	[ "$SYSTEM" != etcd ] || TREE=127.0.0.1:2371
	wear_load age "$TREE" "$AGED_FILES"
fi
wear_load prepare "$TREE"

seconds=$WEAR_SECONDS
[ "$SYSTEM" = raftfs ] || seconds=$((WEAR_SECONDS / 6 + 1))
for load in "$@"; do
	[ "$load" != full ] || fill_disk
	[ "$SYSTEM" != raftfs ] || await_quiet_disk
	if [[ $SYSTEM == raftfs && $load == @(queue|mixed) ]]; then
		measure "$load" $(((seconds + 1) / 2)) 1
		must ctl 1 limits --history-interval $((60 / SPEEDUP))s
		measure "$load" $(((seconds + 1) / 2)) "$SPEEDUP"
	else
		measure "$load" "$seconds" 1
	fi
	[ "$SYSTEM:$load" != raftfs:full ] || is_nearly_full || fail "the disk is no longer full"
	rm -f "$DISK"/filler.*
done
