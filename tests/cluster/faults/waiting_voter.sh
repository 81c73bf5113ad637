#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# waiting_voter.sh - a voter that returns after an hour, while another one is dead, serves
# but counts for no majority. The cluster does not report it as a spare, and refuses a change
# of members that would need it. When the missing voter connects, it counts again.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/clocks.sh

start() { # NODE...
	local node
	for node; do clocked "$node" node_launch "$node"; done
	for node; do must wait_for node_is_up "$node"; done
}
tolerates() { # COUNT
	[ "$(ctl 1 metrics | sed -n 's/^raftfs_tolerated_failures //p')" = "$1" ]
}

cluster_begin 5
clocks_begin
start 1 2 3 4 5
must wait_for cluster_is_one
make_leader 1 >/dev/null
must wait_for tolerates 2

node_stop 4
node_kill9 5
for node in 1 2 3 4 5; do set_wall_clock "$node" 3600; done
start 4
await_serving 4
echo written >"${MNT[4]}/key" || fail "the waiting node cannot write"
[ "$(cat "${MNT[1]}/key")" = written ] || fail "its write is missing"

said=$(ctl 1 member remove n3 2>&1) && fail "n3 was removed, although n4 does not count"
[[ $said == *'n4 still waits for a missing voter'* ]] || fail "the refusal is: $said"
tolerates 0 || fail "the cluster counts on n4: $(ctl 1 metrics | grep ^raftfs_tolerated)"

start 5
must wait_for tolerates 2
node_stop 5
node_stop 3
echo again >"${MNT[1]}/key" || fail "n4 does not count after it has met all voters"
