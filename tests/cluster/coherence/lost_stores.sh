#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# lost_stores.sh - a store into a shared map is written, or its program gets an error or
# SIGBUS and health names the file. The stores of a process that has lost a lock never
# land. The cases are in lost_stores.py; ONLY=NAME runs one of them.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/cases.sh

kernel_allows 6 6 "shared maps of ordinary files" || exit 0
CLUSTER_NET=netns
guard_begin 3
NODE_OPTIONS+=" --timeout $((2 * SLOW)) --session-timeout $((2 * SLOW))"
node_launch 1 --hard
node_launch 2 --hard
node_launch 3
for n in 1 2 3; do
	must wait_for node_is_up "$n"
done
must wait_for cluster_is_one
SWITCH=$(net_name 0) run_cases tests/cluster/coherence/lost_stores.py
trees_are_equal || fail "the trees differ"
