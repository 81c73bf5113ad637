#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The volume plugins of several nodes agree on which volumes exist and are in use, and
# refuse bad requests. The cases are in protocol.py.
# long half
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/cases.sh
. tests/lib/sh/volumes.sh

cluster_begin 3
NODE_OPTIONS+=" --session-timeout 1h" # the end of a session would remove the files of uses
chmod 755 "$CLUSTER_DIR"
node_launch 1
node_launch 2 --reads local
node_launch 3
for n in 1 2 3; do
	wait_for node_is_up "$n" || fail "n$n did not start"
done
must wait_for cluster_is_one
plugin_start 1
plugin_start 2
run_cases tests/cluster/volumes/protocol.py
for n in 1 2; do
	plugin_stop "$n" || fail "the plugin of n$n exits with code $?"
	[ ! -e "$CLUSTER_DIR/p$n.sock" ] || fail "the plugin of n$n leaves its socket"
done
