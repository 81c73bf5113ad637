#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# holder_repair.sh - with --keep-mount, a node that finds damage starts again by itself,
# even without a guard, and its repair keeps the mount.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/puppet.sh
. tests/lib/sh/holder.sh

cluster_begin 3
HOLDER_TIMEOUT=$DEADLINE
holder_begin
node_launch 2
node_launch 3
kept_start 1
must wait_for cluster_is_one
container_begin 1

# The counters of the tree get an unknown version. The next new file needs them.
must node_stop 1
must "$BUILD/tests/tools/state_fault" "${DATA[1]}"/state-* put 66 09
kept_launch 1
must in_time touch "${MNT[2]}/new"
must wait_for grep -q 'the daemon starts again' "${LOG[1]}"
must wait_for grep -q 'the mount serves the tree again' "${LOG[1]}"
container_works 1
must test -e "${MNT[1]}/new"
container_end 1
kept_umount 1
