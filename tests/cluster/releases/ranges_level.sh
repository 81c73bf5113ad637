#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# ranges_level.sh - below level 3, fallocate(2) is refused, files show no holes,
# and cp(1) works. When the level rises, no remount is needed.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

first_hole() { python3 -c 'import os; print(os.lseek(0, 0, os.SEEK_HOLE))' <"$1"; }
punch() { LC_ALL=C fallocate --punch-hole --length 1M "$file" 2>&1; }
copies() { cp "$file" "$file.copy" && cmp "$file" "$file.copy"; }

cluster_begin 1
gunzip <tests/released/backup-2.gz >"$CLUSTER_DIR/backup" || fail "no backup"
node_start 1 --restore "$CLUSTER_DIR/backup"
wait_for cluster_is_one || fail "no leader"
file=${MNT[1]}/ranges
echo v >"$file" && must truncate -s 100000 "$file"

[[ $(punch) = *supported* ]] || fail "fallocate is not refused"
must test "$(first_hole "$file")" = 100000
must test "$(first_hole "${MNT[1]}/.raftfs/status")" -gt 0
must copies

must ctl 1 level now
punch || fail "fallocate is still refused"
must test "$(first_hole "$file")" = 0
must copies
