#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# locks.sh - measures the processor time for N locks or open files, and for ten times as many.
# tests/bench/README.md has the variables.
set -u
cd "$(dirname "$0")/../.." || exit 1
out=${BENCH_OUT:-${BUILD:-build}/bench}
CLUSTER_BASE=${BENCH_DIR:-${BUILD:-build}}
mkdir -p "$CLUSTER_BASE" "$out"
CLUSTER_BASE=$(cd "$CLUSTER_BASE" && pwd) || exit 1
. tests/lib/sh/cluster.sh
. tests/bench/installed.sh
. tests/bench/machine.sh

# A file can have 4,096 locks, and the daemon examines 1,024 descriptors of a caller.
declare -A COUNTS=([flocks]=1000 [shared]=400 [records]=400 [truncations]=100 [losses]=100)

measure() { # ROW COUNT
	local pids
	if [ "$1" = losses ]; then
		installed_begin 3
		cluster_start --hard --session-timeout 3
		make_leader 3 >/dev/null
	else
		installed_begin 1
		cluster_start --timeout 60 # One call waits for thousands of releases.
	fi
	mapfile -t pids < <(daemons)
	must at_length python3 -B tests/bench/lock_load.py "$1" "$2" "$CLUSTER_DIR" "${pids[@]}" \
		>>"$out/locks"
}

must ulimit -n hard
describe_machine "$CLUSTER_BASE" >"$out/locks-run"
rm -f "$out/locks"
for row in ${ROWS:-flocks shared records truncations losses}; do
	[ -n "${COUNTS[$row]:-}" ] || fail "no row $row"
	note "measuring $row"
	count=${COUNT:-${COUNTS[$row]}}
	for ((round = 0; round < ${ROUNDS:-3}; round++)); do
		(measure "$row" "$count") && (measure "$row" $((10 * count))) || exit 1
	done
done
python3 -B tests/bench/report/lock_report.py "$out" ${PAGE:+"$PAGE"}
