#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long.sh - runs seeds of all ranges (sim.h) in equal parts, each from a random place on.
#
# usage: BUILD=DIRECTORY [COUNT=10000] [WORKERS=N] tests/sim/long.sh
#
# A seed that fails is added to $BUILD/failed-seeds. Later runs begin with those, so that other
# seeds cannot hide a failure. Exit code 0 means that no seed failed.
set -u -o pipefail
cd "$(dirname "$0")/../.." || exit 1

RANGES=8 RANGE_SIZE=1000000 PART_MAX=1000
FAILED=$BUILD/failed-seeds
left=${COUNT:-10000}
[[ $left =~ ^[1-9][0-9]*$ ]] || { echo "long.sh: COUNT must be a positive number" >&2; exit 2; }

keep_failed_seeds() { # copies its input to its output
	local line
	while IFS= read -r line; do
		echo "$line"
		[[ $line =~ ^seed\ ([0-9]+)\ failed ]] || continue
		grep -qx "${BASH_REMATCH[1]}" "$FAILED" || echo "${BASH_REMATCH[1]}" >>"$FAILED"
	done
}

touch "$FAILED" || exit 2
rc=0 kept=$FAILED part=$(((left + RANGES - 1) / RANGES))
[ "$part" -le "$PART_MAX" ] || part=$PART_MAX
for ((range = 0; left > 0; left -= part, range = (range + 1) % RANGES)); do
	count=$((left < part ? left : part))
	first=$((range * RANGE_SIZE + 1 + SRANDOM % (RANGE_SIZE - count)))
	echo "FROM=$first COUNT=$count"
	"$BUILD/tests/sim/sim" --kept "$kept" --from "$first" --count "$count" \
		--workers "${WORKERS:-$(nproc)}" 2>&1 | keep_failed_seeds || rc=1
	kept=/dev/null
done
exit "$rc"
