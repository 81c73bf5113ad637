#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# appends.sh - three nodes append to one file at the same time, each with
# all system calls that append. No line is lost or torn, and the lines of
# each writer stay in order.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

LINES_EACH=60

cluster_begin 3
cluster_start
: >"${MNT[1]}/log"
pids=()
for ((i = 1; i <= NODES; i++)); do
	for how in flag pwritev2 io_submit io_uring; do
		in_time "$BUILD/tests/posix/appends" \
			"${MNT[i]}/log" "$how" "$how-on-n$i" "$LINES_EACH" &
		pids+=($!)
	done
done
for pid in "${pids[@]}"; do
	wait "$pid" || fail "an append failed"
done
for ((i = 1; i <= NODES; i++)); do
	for how in flag pwritev2 io_submit io_uring; do
		grep "^$how-on-n$i [0-9]* 0* end$" "${MNT[2]}/log" | cut -d ' ' -f 2 |
			cmp -s - <(seq "$LINES_EACH") ||
			fail "n$i, $how: its lines are not whole"
	done
done
[ "$(wc -l <"${MNT[3]}/log")" = $((12 * LINES_EACH)) ] || fail "other lines"

# An append through a descriptor that has created or emptied the file keeps what another node
# has written since. The kernel soon learns the new size, so one try could miss that.
for name in first-{1..20}{,}; do
	must in_time "$BUILD/tests/posix/appends" first \
		"${MNT[1]}/$name" "${MNT[2]}/$name"
	[ "$(<"${MNT[3]}/$name")" = $'one\ntwo' ] || fail "$name has: $(<"${MNT[3]}/$name")"
done
