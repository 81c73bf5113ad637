#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# alone
# run_faults_long.sh - run_faults.sh keeps its promises for 500 rounds. It runs alone,
# because a takeover must come within the time that raftfsctl-run(8) gives.
set -u
ROUNDS=${ROUNDS:-500} CLUSTERS=${CLUSTERS:-3} exec "$(dirname "$0")/run_faults.sh"
