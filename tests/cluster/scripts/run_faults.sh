#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# run_faults.sh - five runners of one lock, twelve loops of `update` and three
# registered services keep their promises on three nodes, under a fault in each round.
# run_faults.py lists the faults and the promises.
#
# Variables: ROUNDS (20), which are shared out among CLUSTERS (2)
# that run side by side; ONLY, the name of one fault; and SEED, which repeats the
# draws. The states on which the faults fall depend on timing.
#
# usage: run_faults.sh, by hand or through run_faults_long.sh
set -u
cd "$(dirname "$0")/../../.." || exit 1
export CLUSTER_NET=netns
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh

export ROUNDS=${ROUNDS:-20} CLUSTERS=${CLUSTERS:-2} SEED=${SEED:-$((SRANDOM % 1000000))}

guard_begin $((3 * CLUSTERS))
# What runs from this directory is killed at the end, however the test ends.
program_install "$PROGRAMS/raftfsctl" "$RAFTFSCTL"
program_install "$PROGRAMS/sleep" "$(command -v sleep)"
program_install "$PROGRAMS/job.py" tests/cluster/scripts/run_faults_job.py
for mount in "${MNT[@]}"; do
	cluster_state "mount $mount"
done
echo "seed $SEED"
CLUSTER_DIR=$CLUSTER_DIR NET_PREFIX=$(net_name '') \
	python3 tests/cluster/scripts/run_faults.py || fail "seed $SEED"
