#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# marks_level.sh - while a node of release 0.2.0 is a member, nobody is marked or
# demoted, whoever leads. --avoid-leading takes effect when the level rises.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

old=$(tests/lib/sh/released.sh 0.2.0) || { rc=$?; echo "$old"; exit "$rc"; }

has_mark() { ctl "$1" member list | grep -q '^n1 .* avoid-leading'; }
commands_are_refused() { # TEXT
	local action out
	for action in mark unmark demote; do
		! out=$(ctl 2 member "$action" n2 2>&1) || fail "member $action: $out"
		[[ $out == *"$1"*'raftfs 0.3.0 or later'* ]] || fail "member $action: $out"
	done
	! has_mark 1 || fail "n1 is marked below level 5"
}
another_leads() { [[ $(leader) == [23] ]]; }

cluster_begin 3
node_launch 1 --avoid-leading
node_launch 2
RAFTFS=$old/raftfs node_start 3
must wait_for cluster_is_one
must grep -q 'avoid-leading has no effect until' "${LOG[1]}"
must ctl 1 transfer n3
commands_are_refused 'n3 leads and runs an older raftfs'
must ctl 1 transfer n1
commands_are_refused 'this needs level 5, and the cluster is at level 4'

must node_stop 3
node_start 3
must wait_for cluster_is_one
must wait_for ctl 1 level now
must wait_for has_mark 3
must wait_for another_leads
