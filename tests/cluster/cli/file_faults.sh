#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# file_faults.sh - through a mount, the commands on files lose nothing in races, and end with a
# true exit code when the quorum or the daemon is lost. The cases are in file_faults.py;
# ONLY=NAME runs one.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/holder.sh
. tests/lib/sh/cases.sh

CLUSTER_NET=netns
guard_begin 3
holder_begin
node_launch 1
kept_launch 2 --hard
node_launch 3
await_serving 1 2 3
HUB=$(net_name 0) run_cases tests/cluster/cli/file_faults.py
if [ -z "${ONLY:-}" ] || [ "$ONLY" = a_stop_ends_a_waiting_command ]; then
	wait_for node_is_gone 2 || fail "n2 does not end"
	kept_start 2 --hard
	await_serving 1 2 3
	run_cases tests/cluster/cli/file_faults.py without-holder
fi
