#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# unauthenticated.sh - callers that are silent, slow or send garbage are closed, and
# cost a node a bounded number of descriptors. Members connect all the same. An
# invitation survives connections that break in each phase of the handshake.
set -u
cd "$(dirname "$0")/../../.." || exit 1
CLUSTER_NET=netns
. tests/lib/sh/cluster.sh
. tests/lib/sh/encrypted.sh

user=$PWD/tests/cluster/encryption/network_user.py
descriptors() { find "/proc/${PID[1]}/fd" -lname 'socket:*' 2>/dev/null | wc -l; }
in_background() { # WORD...: runs the program on the third machine until it is ready
	: >"$CLUSTER_DIR/said"
	nsenter "--net=/run/netns/$(net_name 3)" "$user" "$@" >"$CLUSTER_DIR/said" &
	background=$!
	cluster_state "pid $background $user"
	wait_for grep -q ready "$CLUSTER_DIR/said" || fail "$*: not ready"
}

encrypted_begin 3 1
node_start 1 --secret "$SECRET"

note "the newcomer's connections are cut before and within each message"
invite 1 2
in_background cut "${ADDR[3]}" "${ADDR[1]}"
JOIN[2]=${JOIN[2]%@*}@${ADDR[3]}
node_launch 2
await_members 1 "n1=voter n2=voter"
must kill "$background"

note "garbage, other kinds of TLS, a slow and an endless handshake"
must in_net 3 "$user" garbage "${ADDR[1]}"
replicates 2 1

note "10,000 idle connections, and more of them while a member starts"
must node_stop 2
in_background idle "${ADDR[1]}" 10000
count=$(descriptors)
[ "$count" -lt 200 ] || fail "n1 has $count sockets"
node_start 2
replicates 2 1
must kill "$background"
