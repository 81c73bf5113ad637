#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# full.sh - a full data disk ends no daemon and loses no data. If the disk of
# one follower is full, the others go on. If it is the leader's, another node
# takes over. If a majority has full disks, writes fail with ENOSPC, but rm
# works. Everything goes on by itself once there is space. Each data directory is a
# file system of its own.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

DISK_MIB=${DISK_MIB:-512}

# Another program takes all the free space of node N's disk.
fill_disk() {
	dd if=/dev/zero bs=1M 2>/dev/null >>"${DATA[$1]}/filler" &&
		fail "n$1: its disk did not get full"
	note "n$1: disk filled: $(df --output=avail "${DATA[$1]}" | tail -n 1) KiB left"
}
empty_disk() { must rm "${DATA[$1]}/filler"; }

all_run() {
	local i
	for ((i = 1; i <= NODES; i++)); do
		! node_is_gone "$i" || fail "n$i ended $1"
	done
}
caught_up() { # N
	[ "$(status_of "$1" lag)" = 0 ] &&
		[ "$(status_of "$1" applied)" = "$(status_of "$(leader)" applied)" ]
}
# With notrunc, because a truncation frees space: it is not refused, but waits.
writes() { # N FILE MIB: ends within the deadline, and returns the outcome
	in_time dd if=/dev/urandom of="${MNT[$1]}/$2" bs=1M \
		count="$3" conv=fsync,notrunc 2>"$CLUSTER_DIR/dd"
}
writes_again() { writes "$1" again 1; }
is_refused() { # N: it takes no new data
	! writes "$1" refused 1 && grep -q 'No space left' "$CLUSTER_DIR/dd"
}
removes() { # N FILE: the file is gone at once, on another node, too
	must in_time rm "${MNT[$1]}/$2"
	[ ! -e "${MNT[$1]}/$2" ] && [ ! -e "${MNT[$1 % 3 + 1]}/$2" ] ||
		fail "$2 is still there"
}
# Node N may lack the newest writes of the others. Then its reads must fail.
reads_nothing_old() { # N FILE OTHER
	local out
	out=$(in_time cmp "${MNT[$1]}/$2" "${MNT[$3]}/$2" 2>&1) ||
		[[ $out == *"No space left"* ]] ||
		fail "n$1 shows an old $2: $out"
}
disk_of() { status_of "$1" disk; }
is_low() { [[ $(disk_of "$1") == *"nearly full"* ]]; }
has_room() { [ "$(disk_of "$1")" = ok ]; }

# A node first frees space by dropping a part of its log. Refill
# the disks until that ends.
refuses_when_filled() { # N OTHER BY
	fill_disk "$1"
	fill_disk "$2"
	is_refused "$3"
}

follower_full() {
	local f l n
	l=$(the_leader) && f=$(follower "$l") || exit 1
	note "a follower's disk is full: n$f"
	for n in 1 2 3 4; do
		must writes "$l" "kept.$n" 1
	done
	wait_for caught_up "$f" || fail "n$f does not catch up"
	# If the node saw the disk filling up, it would flush. A flush that loses
	# the race for the last room stops RocksDB for 5 s.
	node_freeze "$f"
	fill_disk "$f"
	node_thaw "$f"
	removes "$f" kept.1 # the node has not noticed the full disk yet
	wait_for is_low "$f" || fail "n$f does not say that its disk is low"
	removes "$f" kept.2
	fill_disk "$f" # even the space that the node had in reserve
	removes "$f" kept.3
	removes "$f" kept.4
	# More data than its log has space for: the others go on without it.
	writes "$l" big 60 || fail "held up: $(cat "$CLUSTER_DIR/dd")"
	is_refused "$f" || fail "n$f takes a write: $(cat "$CLUSTER_DIR/dd")"
	reads_nothing_old "$f" big "$l"
	all_run "while a follower's disk was full"
	empty_disk "$f"
	wait_for caught_up "$f" || fail "n$f does not catch up"
	wait_for has_room "$f" || fail "n$f: disk: $(disk_of "$f")"
	trees_are_equal || fail "the trees differ"
	must in_time rm "${MNT[l]}/big"
}

leads_not() { # N
	local l
	l=$(leader)
	[ -n "$l" ] && [ "$l" != "$1" ]
}

# When the leader's disk is nearly full, another node takes over. Writes
# on other nodes are never refused and never wait for long, neither
# before nor after that.
leader_full() {
	local l f n
	l=$(the_leader) && f=$(follower "$l") || exit 1
	note "the leader's disk is full: n$l"
	must writes "$l" kept 4
	fill_disk "$l"
	for ((n = 0; n < 40; n++)); do
		writes "$f" "on.$n" 1 || fail "refused: $(cat "$CLUSTER_DIR/dd")"
	done
	wait_for is_low "$l" || fail "n$l does not say that its disk is low"
	wait_for leads_not "$l" || fail "n$l leads on"
	fill_disk "$l" # also what the node has freed meanwhile
	for ((; n < 80; n++)); do
		writes "$f" "on.$n" 1 || fail "refused: $(cat "$CLUSTER_DIR/dd")"
	done
	is_refused "$l" || fail "n$l takes a write: $(cat "$CLUSTER_DIR/dd")"
	reads_nothing_old "$l" "on.$((n - 1))" "$f"
	must in_time rm "${MNT[f]}/kept"
	[ "$(leader)" != "$l" ] || fail "n$l leads again"
	all_run "while the leader's disk was full"
	empty_disk "$l"
	wait_for writes_again "$l" ||
		fail "writes do not resume: $(cat "$CLUSTER_DIR/dd")"
	[ ! -e "${MNT[l]}/kept" ] || fail "rm did nothing"
	wait_for caught_up "$l" || fail "n$l does not catch up"
	trees_are_equal || fail "the trees differ"
	must in_time rm "${MNT[f]}"/on.*
}

# Two of three disks are full, so there is no majority with free space.
majority_full() {
	local l f n
	l=$(the_leader) && f=$(follower "$l") || exit 1
	note "two disks are full: n$l, n$f"
	must writes "$l" kept 4
	wait_for refuses_when_filled "$f" "$l" "$((6 - l - f))" ||
		fail "not refused: $(cat "$CLUSTER_DIR/dd")"
	[ "$(in_time df --output=avail "${MNT[6 - l - f]}" | tail -n 1)" -eq 0 ] ||
		fail "df promises room where nothing is taken"
	must in_time cmp "${MNT[1]}/kept" "${MNT[2]}/kept"
	must in_time rm "${MNT[6 - l - f]}/kept"
	all_run "while two disks were full"
	empty_disk "$f"
	empty_disk "$l"
	for ((n = 1; n <= NODES; n++)); do # each node checks its disk by itself
		wait_for writes_again "$n" ||
			fail "n$n: writes do not resume: $(cat "$CLUSTER_DIR/dd")"
	done
	[ ! -e "${MNT[l]}/kept" ] || fail "rm did nothing"
	for n in "$l" "$f"; do
		wait_for caught_up "$n" || fail "n$n does not catch up"
	done
	trees_are_equal || fail "the trees differ"
}

has_shrunk() { # N BYTES: the state is smaller than half of BYTES
	[ "$(status_of "$1" state-bytes)" -lt $(($2 / 2)) ]
}

is_verified() { [[ $(status_of "$1" verified) == 'all replicas are equal'* ]]; }

users_fill_it() {
	local i n=0 before
	note "users fill the tree"
	while writes 1 "fill.$n" 4; do
		n=$((n + 1))
		[ "$n" -lt "$DISK_MIB" ] || fail "never full"
	done
	grep -q 'No space left' "$CLUSTER_DIR/dd" ||
		fail "not ENOSPC: $(cat "$CLUSTER_DIR/dd")"
	note "refused after $((4 * n)) MiB"
	all_run "when users filled the tree"
	[ "$n" -gt 3 ] || fail "full far too early"
	for ((i = 1; i <= NODES; i++)); do
		node_kill9 "$i" # a node must also start on a full disk
	done
	cluster_start
	# A round of verification follows a start. What its view holds during the
	# purge would be freed only by a later change.
	for ((i = 1; i <= NODES; i++)); do
		wait_for is_verified "$i" || fail "n$i: $(status_of "$i" verified)"
	done
	before=$(status_of 1 state-bytes)
	must in_time rm "${MNT[2]}"/fill.*
	wait_for writes_again 1 ||
		fail "writes do not resume: $(cat "$CLUSTER_DIR/dd")"
	# Removed files are purged after 10 s, and then the
	# database is compacted.
	for ((i = 1; i <= NODES; i++)); do
		wait_for has_shrunk "$i" "$before" ||
			fail "n$i: $(status_of "$i" state-bytes) bytes, as $before before"
	done
	all_run "afterwards"
	trees_are_equal || fail "the trees differ"
}

cluster_begin 3
for ((i = 1; i <= NODES; i++)); do
	mkdir "${DATA[i]}"
	cluster_state "mount ${DATA[i]}"
	mount -t tmpfs -o "size=${DISK_MIB}m,mode=0700" raftfs-test "${DATA[i]}" ||
		skip "needs to mount a tmpfs"
done
cluster_start
for ((i = 1; i <= NODES; i++)); do # made within a second of the founding
	wait_for test -s "${DATA[i]}/reserve-start" || fail "n$i has no reserve"
done
# Only some shapes of the database show an unbounded compaction, so ask for the option.
! grep 'ignore_max_compaction_bytes_for_input=true' "${DATA[1]}"/state-*/OPTIONS-* ||
	fail "a compaction may need any amount of room"
follower_full
leader_full
majority_full
users_fill_it
for ((i = 1; i <= NODES; i++)); do
	node_stop "$i" || fail "n$i ended with exit code $?"
done
note "a full disk ended nothing and lost nothing"
