#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# random_undo.sh - after random changes of every kind, each old read, each restore and each tag
# gives what the tree held at that moment, or is refused, and most are not refused. Files cross
# 4 KiB, 1 MiB and 8 MiB, the history is full in some seeds, files are forgotten, and daemons
# are killed. The replicas pass `verify` afterwards. random_undo/main.py plays one seed.
#
#   SEED=7      the first seed; the long half draws one
#   COUNT=1     how many seeds (2; the long half: 14)
#   LENGTH=30   how many seconds of a seed have changes (10; the long half: 70)
#
# A seed decides the limits and the steps, but not their timing.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh

[ -z "${LONG:-}" ] || : "${SEED:=$((SRANDOM % 1000000))}" "${COUNT:=14}" "${LENGTH:=70}"
: "${SEED:=7}" "${COUNT:=2}" "${LENGTH:=10}"

guard_begin 3
for ((seed = SEED; seed < SEED + COUNT; seed++)); do
	# No call fails, and no read is stale, only because of an election or a busy machine.
	cluster_start --hard --timeout "$DEADLINE" --reads strict
	await_serving 1 2 3
	at_length python3 tests/cluster/history/random_undo/main.py "$seed" "$LENGTH" \
		"$CLUSTER_DIR" "$RAFTFSCTL" "${PID[@]}" ||
		fail "SEED=$seed COUNT=1 LENGTH=$LENGTH tests/cluster/history/random_undo.sh"
	for n in 1 2 3; do must node_stop "$n"; done
	rm -r "${DATA[@]}"
done
awk -F : '{ answered[$1] += $2; asked[$1] += $3 }
END {
	for (kind in asked) {
		printf "%s: %d %% of %d are not refused\n", kind,
			100 * answered[kind] / asked[kind], asked[kind]
		if (2 * answered[kind] <= asked[kind])
			rc = 1
	}
	exit rc
}' "$CLUSTER_DIR/shares" || fail "most are refused"
