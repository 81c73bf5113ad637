#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# report.sh - prints how many lines of each component were executed. It fails if a component that
# holds or serves the data stays below the floor.
#
# usage: tests/coverage/report.sh BUILD
#
# The directory BUILD/report gets the annotated sources, and a list of the lines that never ran.
set -euo pipefail
cd "$(dirname "$0")/../.."
build=$1 report=$1/report
FLOOR=90 GUARDED='raft kv fs/tree fs/mount'

find "$build" -name '*.gcda' -delete
for program in $("${MAKE:-make}" --no-print-directory --silent BUILD="$build" counted-list); do
	COVERAGE_DUMP=1 "$program"
done

rm -rf "$report" && mkdir "$report"
# By default, gcovr counts a lone brace only if it was executed.
gcovr --root . --filter '(base|proto|raft|kv|fs)/' --exclude-lines-by-pattern '^\s*[{}]$' \
	--csv "$report/files.csv" --txt "$report/missing.txt" \
	--html-details "$report/index.html" "$build"

awk -F , -v floor="$FLOOR" -v guarded="$GUARDED" '
function percent(part, all) { return all ? 100 * part / all : 0 }
NR > 1 {
	split($1, path, "/")
	name = path[1] == "fs" ? "fs/" path[2] : path[1]
	if (!(name in lines))
		names[++count] = name
	lines[name] += $2; executed[name] += $3; branches[name] += $5; taken[name] += $6
}
END {
	printf "%-12s %7s %10s %9s %9s\n", "component", "lines", "never ran", "executed", "branches"
	for (i = 1; i <= count; i++) {
		name = names[i]
		printf "%-12s %7d %10d %7.1f %% %7.1f %%\n", name, lines[name],
			lines[name] - executed[name], percent(executed[name], lines[name]),
			percent(taken[name], branches[name])
	}
	for (i = split(guarded, names, " "); i > 0; i--)
		if (percent(executed[names[i]], lines[names[i]]) < floor) {
			print "FAILED: less than " floor " % of " names[i] " was executed"
			has_failed = 1
		}
	exit has_failed
}' "$report/files.csv"
echo "The sources with their counts: $report/index.html"
