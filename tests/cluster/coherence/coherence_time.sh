#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# alone
# long half
# coherence_time.sh - a deleted file is freed within seconds after its last use, as raftfs-calls(7)
# promises. With LONG, a second node is refused a database after about a second, as promised
# there too, and a short asynchronous append does not wait. ONLY=NAME runs one case.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/cases.sh

guard_begin 3
unequal_cluster_start --timeout "$DEADLINE" --session-timeout 1h
run_cases tests/cluster/coherence/inodes.py timed
[ -n "${LONG:-}" ] || exit 0
run_cases tests/cluster/coherence/overwrites_memory.py timed
run_cases tests/cluster/coherence/overwrites_async.py timed
