#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# repair_turn.sh - a damaged database never costs a quorum. Its node serves nothing,
# but keeps its log and its vote until the others can do without them.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh

spoil() { # N, stopped: the file `large` gets a bad sector
	local table
	table=$(find "${DATA[$1]}"/state-* -name '*.sst' -printf '%s %p\n' | sort -n | tail -n 1)
	echo rotten |
		must dd of="${table#* }" bs=1 seek=$((${table%% *} / 2)) conv=notrunc status=none
	rm -rf "${DATA[$1]}/damaged"
}
finds_damage() { # N
	in_time cat "${MNT[$1]}/large" >/dev/null 2>&1
	[ -e "${DATA[$1]}/state-damaged" ] || [ -e "${DATA[$1]}/damaged" ]
}
writes_large() { in_time dd if=/dev/urandom of="${MNT[1]}/large" bs=1MB count=1 status=none; }
writes() { ctl "$1" set "/$2" text 2>/dev/null; } # N NAME
reads() { [ "$(in_time cat "${MNT[$1]}/$2" 2>/dev/null)" = text ]; } # N NAME
health_says() { ctl "$1" health 2>&1 | grep -q "$2"; }               # N TEXT
is_repaired() { [ -d "${DATA[$1]}/damaged" ] && [ ! -e "${DATA[$1]}/repair" ]; }
await_repair() { # N NAME
	wait_for is_repaired "$1" || fail "n$1: repair: $(status_of "$1" repair)"
	must wait_for reads "$1" "$2"
}

guard_begin 3
NODE_OPTIONS+=" --timeout $((3 * SLOW))"
cluster_start
must wait_for writes_large
must wait_for writes 1 kept
must wait_for reads 2 kept
must wait_for reads 3 kept

note "beside a dead voter, a damaged one keeps the quorum and says why it waits"
must node_stop 3
must node_stop 2
spoil 2
node_start 2
must wait_for finds_damage 2
must wait_for writes 1 first
must wait_for health_says 2 'repair waits until the other voters are a majority'
must wait_for health_says 1 'n2 is damaged'
reads 2 kept && fail "n2 answers from a damaged database"
in_time flock "${MNT[2]}/kept" true 2>/dev/null && fail "n2 grants a lock"

note "an upgrade and recover know of its level and its damage"
printf '%s\n' '#!/bin/sh' 'echo "the level is $3"' >"$PROGRAMS/asked"
must chmod +x "$PROGRAMS/asked"
mentions 1 "the level is $(ctl 1 level)" ctl 2 upgrade "$PROGRAMS/asked"
must node_stop 2
ctl 2 recover 2>&1 | grep -q 'Recover another one' || fail "recover does not warn"
node_launch 2
must wait_for health_says 2 'repair waits'

note "it still votes after a crash"
daemon_kill9 2
must node_stop 1
node_start 1
must wait_for writes 1 second

note "with the only complete log, it passes that on and hands over"
must node_stop 1
node_start 3
must wait_for reads 3 second
must wait_for writes 3 third
[ ! -e "${DATA[2]}/damaged" ] || fail "n2 has given up its log"
node_start 1
await_repair 2 third

note "two of three find damage at once, and are repaired in turn"
for n in 2 3; do
	must node_stop "$n"
	spoil "$n"
done
node_start 2
node_start 3
wait_for finds_damage 2 &
must wait_for finds_damage 3
must wait "$!"
must wait_for writes 1 fourth
await_repair 2 fourth
await_repair 3 fourth

note "two of three find damage at their start"
for n in 2 3; do
	must node_stop "$n"
	must rm -r "${DATA[n]}/damaged" "${DATA[n]}"/state-*/MANIFEST*
done
node_launch 2
node_launch 3
must wait_for writes 1 fifth
await_repair 2 fifth
await_repair 3 fifth
trees_are_equal || fail "the trees differ"

note "of two voters, the sound one must stay, and the other is repaired as a learner"
must ctl 1 member demote n3
must node_stop 2
spoil 2
node_start 2
must wait_for finds_damage 2
must wait_for writes 1 sixth
must wait_for health_says 1 'n2 is damaged'
mentions 1 'no voter with a sound database' ctl 1 member demote n1
must ctl 1 member demote n2
await_repair 2 sixth
for n in 2 3; do
	must ctl 1 member promote "n$n"
done
must wait_for health_says 1 'tolerates 1 failure'
must writes 2 seventh
must writes 3 seventh

note "if all are damaged, each keeps its data"
for n in 1 2 3; do
	must node_stop "$n"
	must rm -rf "${DATA[n]}/damaged" "${DATA[n]}"/state-*/MANIFEST*
done
for n in 1 2 3; do
	node_launch "$n"
done
for n in 1 2 3; do
	must wait_for health_says "$n" 'until a voter with a sound database leads'
	[ ! -e "${DATA[n]}/damaged" ] || fail "n$n has given up its log"
done
