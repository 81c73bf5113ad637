#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# memory.sh - prints the resident memory of three nodes before, under and after a load.
#
# Each node gets a file of FILE_MIB (48) from cp, and then reads each of the three files six
# times. Afterwards the nodes rest for REST_SECONDS (75). All data is on the disk of BENCH_DIR
# (the build directory).
set -u
cd "$(dirname "$0")/../.." || exit 1
REST_SECONDS=${REST_SECONDS:-75}
CLUSTER_BASE=$(realpath "${BENCH_DIR:-${BUILD:-build}}") || exit 1
. tests/lib/sh/cluster.sh
. tests/bench/installed.sh

print_range() { # WHEN KEY: KEY is one of /proc/PID/status
	local pid
	for pid in $(daemons); do
		awk -v key="$2:" '$1 == key { printf "%.0f\n", $2 / 1024 }' "/proc/$pid/status"
	done | sort -n | xargs | awk -v when="$1" '{ print when ": " $1 " to " $NF " MiB" }'
}

installed_begin 3
cluster_start
print_range "after the start" VmRSS
must dd if=/dev/urandom of="$CLUSTER_DIR/source" bs=1M count="${FILE_MIB:-48}" status=none
for n in 1 2 3; do
	must cp "$CLUSTER_DIR/source" "${MNT[n]}/file$n"
done
for n in 1 2 3; do
	for file in "${MNT[n]}"/file{1..3}; do
		must cat "$file"{,,,,,} >/dev/null
	done
done
print_range "at the peak" VmHWM
sleep "$REST_SECONDS"
print_range "$REST_SECONDS s later" VmRSS
