#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# alone
# long
# run_time.sh - a run outlives an outage of nearly half the session's time, as raftfsctl-run(8)
# promises. The case is in run_ioctls.py.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/cases.sh

CLUSTER_NET=netns
guard_begin 3
cluster_start
SWITCH=$(net_name 0) run_cases tests/cluster/scripts/run_ioctls.py timed
