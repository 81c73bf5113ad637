#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# stops_once.sh - while many processes use a mount with --keep-mount at full speed,
# its node is stopped and started again and again. No call fails except under a lost
# lock, and each change happens exactly once. The load is takeover_once.py.
# MORE=N adds N rounds.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/puppet.sh

start() { node_start 1 --keep-mount --holder "$CLUSTER_DIR/holder"; }

follower_stop() { must node_stop 1; }
leader_stop() {
	leads 1 || make_leader 1
	must wait_for leads 1
	must node_stop 1
}
# The next daemon exits as soon as it has got the old requests.
double_stop() {
	must node_stop 1
	start
	must node_stop 1
}
crash() { node_kill9 1; }

cluster_begin 3
cluster_state "processes --holder $CLUSTER_DIR/holder"
NODE_OPTIONS+=" --timeout 1h --session-timeout 1h" # neither may end a wait of the test
node_launch 2
node_launch 3
start
must wait_for cluster_is_one
LOSES_LOCKS=yes puppet_python load 1 tests/cluster/takeover/takeover_once.py \
	"${MNT[1]}/load" "${MNT[2]}/load" "${LOG[1]}"
does load advance
[ -z "${LONG:-}" ] || MORE=${MORE:-8}
for _ in $(seq 0 "${MORE:-0}"); do
	for disturb in follower_stop leader_stop crash double_stop; do
		note "$disturb"
		"$disturb"
		start
		does load advance
	done
done
does load finish
puppet_kill load
must wait_for no_locks 1
trees_are_equal || fail "the trees differ"
