#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# election.sh - each command and each call of the volume plugin that needs a quorum waits
# for an election, in every read mode, although a read gives up on the leader after 1 s.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/history.sh
. tests/lib/sh/volumes.sh

MODES=([1]=fresh [2]=fresh [3]=strict [4]=local [5]=fresh [6]=fresh)
USED=(2 3 4) ABSENT=(1 5 6)
CALLS=()

# No call may fail, or warn of old data.
begin() { # COMMAND...
	local said
	{ said=$("$@" 2>&1) && [[ $said != *quorum* && $said != *'cut off'* ]] ||
		echo "$*: $said" >>"$CLUSTER_DIR/failed"; } &
	CALLS+=($!)
}
tool() { in_time "$RAFTFSCTL" "$@"; }
# These calls have a limit of their own, which an election on a busy machine may exceed.
up_to_4_s() { "$@" &>/dev/null || [ "$(milliseconds)" -gt $((LOST + 4000)) ]; }
misses_volume() { [[ $(ask "$1" Get Name=none) = *'no such volume'* ]]; }
is_cut_off() { ctl 2 get /2/file 2>&1 | grep -q 'no quorum'; }
has_new_leader() { [[ $(leader_by 2) = [2-5] ]]; }

prepare() { # N
	must mkdir -p "${MNT[$1]}/$1/old"
	must touch "${MNT[$1]}/$1/"{file,counter,removed,removed-if,forgotten,lock}
	VERSION[$1]=$(ctl "$1" stat "/$1/removed-if" | sed -n 's/^version: //p')
	plugin_start "$1"
	must ask "$1" Create "Name=mounted$1" >/dev/null
	must ask "$1" Create "Name=removed$1" >/dev/null
}

begin_all() { # N
	local line here=${MNT[$1]}/$1
	for line in "set /$1/set v" "set --if-absent /$1/set-if v" "rm /$1/removed" \
		"rm --if-version ${VERSION[$1]} /$1/removed-if" "mkdir /$1/made" \
		"get --default v /$1/none" "apply $CLUSTER_DIR/empty /$1/applied" \
		"restore /$1/old@$OLD" "forget /$1/forgotten" "limits --history-days 9" verify \
		"snapshot save $CLUSTER_DIR/backup$1"; do
		# shellcheck disable=SC2086 # words
		begin tool --data "${DATA[$1]}" $line
	done
	begin tool update "$here/counter" -- echo 1
	begin tool update "$here/created" -- echo 1
	begin tool register "$here/service" v -- true
	begin tool run --wait 0 --cooldown 1h "$here/lock" -- true
	begin ask "$1" Create "Name=created$1"
	begin ask "$1" Mount "Name=mounted$1" ID=a
	begin ask "$1" Remove "Name=removed$1"
	begin up_to_4_s misses_volume "$1"
}

cluster_begin 6
NODE_OPTIONS+=" --timeout $((2 * DEADLINE)) --session-timeout $((2 * DEADLINE))"
for n in "${!MODES[@]}"; do
	node_launch "$n" --reads "${MODES[n]}"
done
must wait_for cluster_is_one
must mkdir "$CLUSTER_DIR/empty"
for n in "${USED[@]}"; do
	prepare "$n"
done
OLD=$(end_version) || exit 1
[ "$(leader_by 1)" = 1 ] || make_leader 1
must wait_for cluster_is_one

note "the leader is lost, and the election lacks one vote"
LOST=$(milliseconds)
for n in "${ABSENT[@]}"; do
	node_freeze "$n"
done
must wait_for is_cut_off
for n in "${USED[@]}"; do
	begin_all "$n"
done
begin up_to_4_s ctl 2 member mark n6
for command in get ls stat history; do # only strict reads need a quorum
	begin ctl 3 "$command" /3/file
done
sleep 1.5 # to outlast the wait of a read

note "the vote comes"
node_thaw 5
must wait_for has_new_leader
node_thaw 1
node_thaw 6
wait "${CALLS[@]}"
[ ! -e "$CLUSTER_DIR/failed" ] || fail "$(cat "$CLUSTER_DIR/failed")"
! grep 'mounted the volume.*without a quorum' "${LOG[@]}" || fail "a use was not registered"
