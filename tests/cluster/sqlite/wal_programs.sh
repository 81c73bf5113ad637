#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# wal_programs.sh - with real SQLite in WAL mode, a query makes no commit and a
# transaction one. However SQLite is used, another node has each transaction as soon as
# it has returned. The cases are in wal_programs.py; ONLY=NAME runs one of them.
#
# With LONG, it tries every kind of transaction with every page size.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/cases.sh

guard_begin 3
must chmod 755 "$CLUSTER_DIR"
unequal_cluster_start --timeout "$DEADLINE" --session-timeout 1h
run_cases tests/cluster/sqlite/wal_programs.py
