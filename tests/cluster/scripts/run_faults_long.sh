#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# alone
# run_faults_long.sh - run_faults.sh keeps its promises for 500 rounds. It runs alone,
# because the time of a takeover has little room on a busy machine.
set -u
ROUNDS=${ROUNDS:-500} CLUSTERS=${CLUSTERS:-3} exec "$(dirname "$0")/run_faults.sh"
