#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# learners.sh - 3 voters and 20 learners run on one machine. Each of them mounts
# the tree, reads and writes, and no learner votes.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

LEARNERS=${LEARNERS:-20}

everyone_has() { # FILE TEXT
	local n
	for ((n = 1; n <= NODES; n++)); do
		[ "$(in_time cat "${MNT[n]}/$1" 2>/dev/null)" = "$2" ] || return 1
	done
}
count_of() { # STANDING
	ctl 1 member list | grep -c " $1\( \|$\)"
}
all_are_learners() { [ "$(count_of learner)" = "$LEARNERS" ]; }

cluster_begin $((3 + LEARNERS))
NODE_OPTIONS+=" --timeout $DEADLINE --session-timeout $DEADLINE"
NODES=3
PEERS=n1=${ADDR[1]},n2=${ADDR[2]},n3=${ADDR[3]}
cluster_start
NODES=$((3 + LEARNERS))
for ((n = 4; n <= NODES; n++)); do
	ctl $((n % 3 + 1)) member add "n$n" "${ADDR[n]}" --learner >/dev/null ||
		fail "n$n is not added"
	JOIN[n]=${ADDR[n % 3 + 1]}
	node_launch "$n"
done
for ((n = 4; n <= NODES; n++)); do
	wait_for node_is_up "$n" || fail "n$n did not start"
done
wait_for all_are_learners || fail "not all came: $(members_of 1)"
[ "$(count_of voter)" = 3 ] || fail "voters: $(members_of 1)"

# All nodes read what any of them writes.
await_serving "${!PID[@]}"
for writer in 1 4 $((3 + LEARNERS)); do
	in_time sh -c "echo from $writer >'${MNT[writer]}/hello'" ||
		fail "n$writer can not write"
	everyone_has hello "from $writer" || fail "not all have what n$writer wrote"
done
pids=()
for ((n = 4; n <= NODES; n++)); do # all append to one file at the same time
	in_time sh -c "echo $n >>'${MNT[n]}/lines'" &
	pids+=($!)
done
for pid in "${pids[@]}"; do
	wait "$pid" || fail "a learner could not append"
done
[ "$(in_time sort -u "${MNT[1]}/lines" | wc -l)" = "$LEARNERS" ] ||
	fail "lines were lost"

# Learners do not count for a majority. Writes go on without one of the three
# voters and stop without two of them, and no learner ever leads.
l=$(the_leader) || exit 1
node_kill9 "$l"
k=$(wait_for leader) || fail "no leader among two voters"
[ "$k" -le 3 ] || fail "a learner leads"
in_time sh -c "echo again >'${MNT[NODES]}/hello'" || fail "no write with two voters"
node_kill9 "$k" # the leader of the remaining two
blocks_for 5 sh -c "echo lost >'${MNT[NODES]}/lost'" || fail "a write without a quorum"
node_start "$k"
node_start "$l"
must wait_for cluster_is_one
await_serving "${!PID[@]}"
in_time sh -c "echo done >'${MNT[NODES]}/hello'" || fail "no write after all came back"
everyone_has hello "done" || fail "not all have the last word"
