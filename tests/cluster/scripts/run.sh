#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# run.sh - `raftfsctl run` behaves towards its caller and its command as the command
# alone would, and frees the lock when the last process is gone. The sessions are long,
# so a lock that is left to its delay fails a case. PART=NAME runs one of the files
# below, and ONLY=NAME one case.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/cases.sh

wanted() { [ "${PART:-$1}" = "$1" ]; }

guard_begin 3
chmod 711 "$CLUSTER_DIR" # other users must reach the mounts and the program
program_install "$PROGRAMS/raftfsctl" "$RAFTFSCTL"
RAFTFSCTL=$PROGRAMS/raftfsctl
unequal_cluster_start --timeout "$DEADLINE" --session-timeout 600
for part in options processes terminal; do
	! wanted $part || run_cases "tests/cluster/scripts/run_$part.py"
done
