#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# run_outages.sh - `raftfsctl run` stops its command by the deadline, whichever process
# is frozen, and waits through a loss of the quorum. ONLY=NAME runs one case.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/cases.sh

guard_begin 3
program_install "$PROGRAMS/raftfsctl" "$RAFTFSCTL"
RAFTFSCTL=$PROGRAMS/raftfsctl
cluster_start --timeout "$SLOW" --session-timeout $((3 * SLOW))
run_cases tests/cluster/scripts/run_outages.py
