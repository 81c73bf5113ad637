#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# file_rights.sh - through a mount, the commands on files give a user what the mount would give,
# and nothing else. The cases are in file_rights.py; ONLY=NAME runs one.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/holder.sh
. tests/lib/sh/cases.sh

enter_mount_namespace tests/cluster/cli/file_rights.sh
guard_begin 3
must chmod 755 "$CLUSTER_DIR"
program_install "$PROGRAMS/raftfsctl" "$RAFTFSCTL"
RAFTFSCTL=$PROGRAMS/raftfsctl
node_launch 1
node_launch 2 --hide-history
RAFTFS=in_pid_namespace NODE_OPTIONS=${NODE_OPTIONS/--supervise/} node_launch 3
await_serving 1 2 3
must ctl 1 limits --history-interval 1 >/dev/null
run_cases tests/cluster/cli/file_rights.py
