#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# run_ioctls.sh - the ioctls of a run keep their promises (raftfs-ioctl(2)): only the
# end of the run or of its delay frees the lock, also over upgrades and crashes.
# The long half adds a lost session and a restored backup.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/cases.sh

[ -z "${LONG:-}" ] || CLUSTER_NET=netns
guard_begin 3
cluster_start
SWITCH=$(net_name 0) run_cases tests/cluster/scripts/run_ioctls.py
trees_are_equal || fail "the trees differ"
