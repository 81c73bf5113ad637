#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# pruning.sh - when the kernel has many inodes, it is made to evict the unused ones. Open
# files, working directories and watches go on working.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/cases.sh

kernel_allows 6 18 "the pruning of inodes" || exit 0
guard_begin 3
must cluster_start --timeout "$DEADLINE"
run_cases tests/cluster/coherence/pruning.py
