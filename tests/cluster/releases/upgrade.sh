#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# upgrade.sh - three nodes of the last release are upgraded and rolled back one
# by one, in random order, while clients write on all of them. Some are killed
# instead of stopped. Old and new nodes form one cluster: calls fail only on the
# node that restarts, no acknowledged change is lost, and the trees stay equal.
# Once the level of the cluster is raised, the old program refuses the data
# directory and does not change it.
#
# Variables: COUNT rounds (1; the long half: 20) and SEED.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
CALM_MS=$((1000 * DEADLINE)) # no call fails only because the machine is busy
. tests/lib/sh/load.sh

[ -z "${LONG:-}" ] || COUNT=${COUNT:-20}
COUNT=${COUNT:-1}
SEED=${SEED:-$((SRANDOM % 1000000))}
RANDOM=$((SEED % 32768))
new=$RAFTFS
declare -a RUNS=() # the program that each node runs

switch() { # N WAY: ends it with WAY and starts it with the other program
	local n=$1 way=$2 from name=old
	from=$("$history" now)
	"$way" "$n" || fail "n$n ended badly"
	if [ "${RUNS[n]}" = "$old" ]; then
		RUNS[n]=$new name=new
	else
		RUNS[n]=$old
	fi
	RAFTFS=${RUNS[n]} node_start "$n"
	echo "$n $from $("$history" now)" >>"$HISTORY/$round/away"
	note "n$n: $way, $name program"
}

switch_all() { # in random order
	local nodes=(1 2 3) pick way
	while [ "${#nodes[@]}" -gt 0 ]; do
		pick=$((RANDOM % ${#nodes[@]}))
		way=node_stop
		[ $((RANDOM % 2)) = 0 ] || way=node_kill9
		switch "${nodes[pick]}" "$way"
		unset "nodes[pick]"
		nodes=("${nodes[@]}")
	done
}

back_and_forth() {
	local i n round
	RAFTFS=$old cluster_start
	for ((n = 1; n <= NODES; n++)); do
		RUNS[n]=$old
	done
	for ((i = 1; i <= COUNT; i++)); do
		round=round-$i
		load_start "$round" 8 1 2 3
		switch_all # to the new program
		switch_all # and back
		load_judge "$round" 1 2 3
		trees_are_equal "work/$round" || fail "$round: the trees differ"
	done
	switch_all
	wait_for cluster_is_one || fail "no cluster of new nodes"
	trees_are_equal || fail "the trees differ"
}

level_is_raised() { # N: it is higher than that of the release
	local level
	level=$(ctl "$1" level) && [[ $level =~ ^[0-9]+$ ]] &&
		[ "$level" -gt "$OLD_LEVEL" ]
}
level_is_due() { [[ $(status_of 1 level) = "$OLD_LEVEL (rises in "*" min)" ]]; }
no_way_back() {
	local n
	wait_for level_is_due || fail "the level is $(status_of 1 level)"
	ctl 1 level now || fail "the level is not raised"
	for ((n = 1; n <= NODES; n++)); do
		wait_for level_is_raised "$n" || fail "n$n: level $(ctl "$n" level)"
	done
	must node_stop 1
	RAFTFS=$old node_launch 1
	node_ends 1 "is too old: raftfs 2.0.0 or later is needed"
	node_start 1
	wait_for cluster_is_one || fail "n1 did not come back"
	trees_are_equal || fail "the trees differ"
}

cluster_begin 3
echo "seed $SEED"
old=$(tests/lib/sh/released.sh) || { rc=$?; echo "$old"; exit "$rc"; }
OLD_LEVEL=$(grep -oP 'LEVEL_NEWEST = \K\d+' "$old/source/raft/configuration/level.h")
old=$old/raftfs
back_and_forth
no_way_back
for i in 1 2 3; do must node_stop "$i"; done
