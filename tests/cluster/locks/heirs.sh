#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# heirs.sh - on a hard mount, a lost lock fences those who have inherited it or share a map with its
# process, and nobody else. The cases are in heirs.py; ONLY=NAME runs one of them.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/cases.sh

kernel_allows 6 6 "shared maps of ordinary files" || exit 0
guard_begin 3
NODE_OPTIONS+=" --hard --session-timeout $((2 * SLOW))"
for n in 1 2 3; do
	node_launch "$n"
done
for n in 1 2 3; do
	must wait_for node_is_up "$n"
done
must wait_for cluster_is_one
run_cases tests/cluster/locks/heirs.py
trees_are_equal || fail "the trees differ"
