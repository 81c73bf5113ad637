#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# whole_file.sh - the ioctls that replace and create a whole file need the rights of
# a write, leave no cache behind, and take effect exactly once.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/cases.sh

guard_begin 3
chmod 755 "$CLUSTER_DIR"
cluster_start
run_cases tests/cluster/scripts/whole_file.py
