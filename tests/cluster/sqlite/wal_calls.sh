#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# wal_calls.sh - the local locks of NAME-shm and the kept frames of NAME-wal keep
# their rules, call by call. The cases are in wal_calls.py; ONLY=NAME runs one.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/cases.sh

guard_begin 3
cluster_start --timeout "$DEADLINE" --session-timeout 1h
run_cases tests/cluster/sqlite/wal_calls.py
