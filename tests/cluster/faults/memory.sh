#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# memory.sh - 256 MiB suffice for a node (docs/performance.md) while 32 programs write
# large files and another node is away. Meanwhile reads are served, and a writer can
# be killed. The writers run on the follower first, and then on the leader.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

WRITERS=32
# The takeover state has a copy of each write, which is not part of the resident set.
RESIDENT_MIB_MAX=$((256 - WRITERS))

write_in_parallel() { # N
	local i victim writers=() directory=${MNT[$1]}/from$1
	must mkdir "$directory"
	for ((i = 0; i < WRITERS; i++)); do
		at_length dd if="$source" of="$directory/$i" bs=1M status=none &
		writers+=($!)
	done
	dd if=/dev/zero of="$directory/endless" bs=1M status=none &
	victim=$!
	must wait_for test -s "$directory/endless"
	must in_time cmp "$source" "${MNT[$1]}/old"
	must kill "$victim"
	wait_for test ! -e "/proc/$victim" || fail "a writer on n$1 cannot be killed"
	for i in "${writers[@]}"; do
		wait "$i" || fail "a writer on n$1 has failed"
	done
}

! ldd "$RAFTFS" | grep -q 'lib[at]san' || skip "a sanitizer needs memory of its own"
cluster_begin 3
must "$RAFTFSCTL" secret "$CLUSTER_DIR/secret" >/dev/null # encryption needs further buffers
cluster_start --secret "$CLUSTER_DIR/secret" --timeout "$((DEADLINE / 2))"
make_leader 1
must node_stop 3
source=$CLUSTER_DIR/source
# Free memory accumulates in the heap only over hundreds of MiB.
head -c 24M /dev/urandom >"$source"
must in_time cp "$source" "${MNT[1]}/old"

write_in_parallel 2
write_in_parallel 1
for n in 1 2; do
	peak=$(awk '$1 == "VmHWM:" { print int($2 / 1024) }' "/proc/${PID[n]}/status")
	note "n$n has reached $peak MiB"
	[ "$peak" -le "$RESIDENT_MIB_MAX" ] || fail "that is over $RESIDENT_MIB_MAX MiB"
done
