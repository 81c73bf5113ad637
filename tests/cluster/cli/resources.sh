#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# resources.sh - a user who holds all that one user may takes nothing from others, and
# health names that user. Many watches sleep at once, and each gets its event.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
WATCHES=100
[ -z "${LONG:-}" ] || WATCHES=1000

guard_begin 1
chmod 755 "$CLUSTER_DIR"
node_start 1
must at_length python3 tests/cluster/cli/resources.py "${MNT[1]}" \
	"$WATCHES" "$RAFTFSCTL" --data "${DATA[1]}"
