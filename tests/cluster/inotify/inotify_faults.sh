#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# inotify_faults.sh - a change that takes effect although its call has failed raises
# its event on its own node, and the end of a session closes the files that it has
# written. With LONG, an outage only delays events. The cases are in inotify_faults.py.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

run_case() { # NAME: the leader is watched
	local here there third
	wait_for cluster_is_one || fail "they are not one cluster"
	here=$(the_leader) || exit 1
	there=$((here % 3 + 1)) third=$(((here + 1) % 3 + 1))
	ONLY=$1 must at_length python3 -B tests/cluster/inotify/inotify_faults.py \
		"${MNT[here]}" "${MNT[there]}" "${PID[here]}" "${PID[there]}" "${PID[third]}"
}

cluster_begin 3
cluster_start --timeout $((2 * SLOW)) --session-timeout $((4 * SLOW))
run_case a_failed_call_raises_its_event_when_it_takes_effect
run_case the_end_of_a_session_closes_its_files
[ -n "${LONG:-}" ] || exit 0
for n in 1 2 3; do
	node_is_gone $n || must node_stop $n
done
cluster_start --timeout $((2 * SLOW)) --session-timeout 1h --reads strict
run_case an_event_waits_for_the_end_of_an_outage
