#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# apply_deep.sh - a replaced directory is freed although it nests deeper than any
# path, and although the kernel has cached all of it.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

is_freed() { ctl 1 limits | grep -q '^inodes: .*(2 used)'; }

cluster_begin 1
cluster_start
must at_length python3 -c '
import os, sys
os.chdir(sys.argv[1])
for _ in range(4200):
    os.mkdir("d")
    os.chdir("d")' "${MNT[1]}"
mkdir "$CLUSTER_DIR/empty"
must ctl 1 apply --yes "$CLUSTER_DIR/empty" /d
must wait_for is_freed
