#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long.sh - runs fresh seeds of all ranges, and records each part in tests/sim/LEDGER.
#
# usage: BUILD=DIRECTORY [COUNT=10000] [WORKERS=N] [LEDGER=FILE] tests/sim/long.sh
#
# The ranges (sim.h) take turns, and each continues after its highest recorded seed. So an
# interrupted run loses one part at most. Exit code 0 means that no seed failed.
set -u
cd "$(dirname "$0")/../.." || exit 1

RANGES=6 RANGE_SIZE=1000000 PART_MAX=1000
RESERVED=930000 # Other tests take their seeds from this first part of each range.
ledger=${LEDGER:-tests/sim/LEDGER} left=${COUNT:-10000}
[[ $left =~ ^[1-9][0-9]*$ ]] || { echo "long.sh: COUNT must be a positive number" >&2; exit 2; }

commit=$(git rev-parse --short HEAD 2>/dev/null || echo unknown)
git diff --quiet HEAD -- base raft kv fs proto tests/sim tests/lib ':!tests/sim/LEDGER' \
	2>/dev/null || commit=$commit+changes

# Prints the first fresh seed of the range that has run the fewest. Only the last range has no end.
next_seed() {
	awk -F '[- ]' -v last=$((RANGES - 1)) -v size="$RANGE_SIZE" -v reserved="$RESERVED" \
		-v part="$part" '
		BEGIN { for (range = 0; range <= last; range++) used[range] = reserved }
		/^[0-9]/ {
			range = $2 > last * size ? last : int(($2 - 1) / size)
			if ($2 - range * size > used[range])
				used[range] = $2 - range * size
		}
		END {
			for (least = range = last; range >= 0; range--)
				if (used[range] < used[least] && used[range] + part <= size)
					least = range
			print least * size + used[least] + 1
		}' "$ledger"
}

rc=0 part=$(((left + RANGES - 1) / RANGES))
[ "$part" -le "$PART_MAX" ] || part=$PART_MAX
for (( ; left > 0; left -= part)); do
	first=$(next_seed) || exit 2
	"$BUILD/tests/sim/sim" --from "$first" --count $((left < part ? left : part)) \
		--workers "${WORKERS:-$(nproc)}" --ledger "$ledger" --commit "$commit" || rc=1
done
exit "$rc"
