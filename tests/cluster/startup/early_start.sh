#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# early_start.sh - a node was started once before it was configured, and so has founded a
# cluster of its own. Whatever it is given afterwards, it names that cause and a way out that
# works, and never --insecure. A single node can still keep its files and grow.
set -u
cd "$(dirname "$0")/../../.." || exit 1
CLUSTER_NET=netns
. tests/lib/sh/cluster.sh
. tests/lib/sh/encrypted.sh

start_alone() { # N [OPTION...]
	cluster_state "mount ${MNT[$1]}"
	nsenter "--net=/run/netns/$(net_name "$1")" "$RAFTFS" -f --id "n$1" --data "${DATA[$1]}" \
		"${@:2}" "${MNT[$1]}" >>"${LOG[$1]}" 2>&1 </dev/null &
	PID[$1]=$!
	cluster_state "pid $! ${MNT[$1]}"
	must wait_for node_is_up "$1"
	await_status "$1" quorum yes
	must ctl "$1" set /started yes
}
names_the_cause() { # N [OPTION...]
	is_refused "$1" "${DATA[$1]} holds a cluster of one" "${@:2}"
	must grep -qF "mv ${DATA[$1]} ${DATA[$1]}.old" "${LOG[$1]}"
	! grep insecure "${LOG[$1]}" || fail 'it advises --insecure'
}

encrypted_begin 3 3
start_alone 3
must node_stop 3

note 'with peers, another name, or an address to join at'
names_the_cause 3 --secret "$SECRET"
names_the_cause 3
names_the_cause 3 --id n2 --insecure
JOIN[3]=${ADDR[1]}
names_the_cause 3
JOIN[3]=n3-000102030405060708090a0b0c0d0e0f@${ADDR[1]}
names_the_cause 3 --insecure
JOIN=()

note 'the exit code is 2 only if the options are wrong whatever the directory holds'
exits_with() { # CODE ADDRESS
	in_net 3 "$RAFTFS" -f --no-mount --data "${DATA[3]}" --listen "$2" \
		--join n2-000102030405060708090a0b0c0d0e0f@127.0.0.1:7001 2>"$CLUSTER_DIR/said"
	must test $? = "$1"
	must grep -q 'holds a cluster of one' "$CLUSTER_DIR/said"
}
exits_with 1 127.0.0.1:7000
exits_with 2 "${ADDR[3]}"

note 'with --insecure it starts, and the other founders name the cause'
node_start 3 --insecure
is_refused 1 'if n3 is its only member and has no files to keep' --insecure
must node_stop 3
node_start 3 --insecure --secret "$SECRET"
await_status 3 encrypted yes
is_refused 1 'if n3 is its only member and has no files to keep' --secret "$SECRET"
must node_stop 3

note 'the way out'
must mv "${DATA[3]}" "${DATA[3]}.old"
cluster_start --secret "$SECRET"
for i in 1 2 3; do must node_stop "$i"; done

note 'a single node keeps its files, and never listens without encryption'
must rm -r "${DATA[1]}" "${DATA[2]}"
: >"${LOG[1]}"
start_alone 1
must ctl 1 set /value kept
must node_stop 1
start_alone 1 --secret "$SECRET" --listen "${ADDR[1]}"
await_status 1 listen "${ADDR[1]}"
must test "$(status_of 1 encrypted)" = yes
must ctl 1 member address n1 "${ADDR[1]}"
invite 1 2
node_start 2
await_members 2 'n1=voter n2=voter'
must has_value 2 kept
