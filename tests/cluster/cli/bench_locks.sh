#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# bench_locks.sh - the benchmark of locks runs, and writes a line for each of its steps.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

cluster_begin 1
export BENCH_OUT=$CLUSTER_DIR BENCH_DIR=$CLUSTER_DIR PAGE=$CLUSTER_DIR/page.md

printf '<!-- %s -->\n' 'begin of what make bench-locks writes' 'end of the locks' >"$PAGE"
COUNT=2 ROUNDS=1 must env -u CLUSTER_STATE -u ROWS tests/bench/locks.sh
replies 0 8 grep -cE '\| (held|missed) ' "$PAGE"
