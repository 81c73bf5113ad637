#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# wal_faults_long.sh - wal_faults.sh with 300 seeds.
set -u
COUNT=${COUNT:-300} CLUSTERS=${CLUSTERS:-4} exec "$(dirname "$0")/wal_faults.sh"
