#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# update.sh - `raftfsctl update` loses no change, lets nobody starve, and changes
# nothing unless its exit code says so.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/cases.sh

guard_begin 3
chmod 755 "$CLUSTER_DIR"
must install "$RAFTFSCTL" "$CLUSTER_DIR/raftfsctl" # where every user can run it
RAFTFSCTL=$CLUSTER_DIR/raftfsctl
node_launch 1
node_launch 2
node_launch 3 --reads local
for i in 1 2 3; do
	wait_for node_is_up "$i" || fail "n$i did not start"
done
wait_for cluster_is_one || fail "they did not become one cluster"
run_cases tests/cluster/scripts/update.py
