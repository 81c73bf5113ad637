#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# rolling.sh - five nodes are restarted one after the other while clients write
# on the others. No change fails, none takes longer than --timeout, and none is
# lost. A leader that is stopped hands over the leadership first.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/load.sh

others_than() { # N
	local i
	for ((i = 1; i <= NODES; i++)); do
		[ "$i" = "$1" ] || echo "$i"
	done
}

cluster_begin 5
cluster_start
handed=0
for ((n = 1; n <= NODES; n++)); do
	victim=$n
	# Three of the five nodes are leaders when they are restarted.
	[ $((n % 2)) = 0 ] || ctl "$victim" transfer "n$victim" >/dev/null ||
		fail "n$victim does not lead"
	mapfile -t others < <(others_than "$victim")
	load_start "restart-n$victim" 3 "${others[@]}"
	sleep 0.5 # let the writers work undisturbed
	node_stop "$victim" || fail "n$victim ended badly"
	sleep 0.5 # how long it is away
	node_start "$victim"
	load_judge "restart-n$victim" 1 2 3 4 5
	handed=$((handed + $(grep -c "handing over to" "${LOG[victim]}")))
done
echo "handed over $handed times"
[ "$handed" -ge 3 ] || fail "leaders did not hand over"
trees_are_equal || fail "the trees differ"
for ((n = 1; n <= NODES; n++)); do
	node_stop "$n" || fail "n$n ended badly"
done
