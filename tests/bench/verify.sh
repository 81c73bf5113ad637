#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# verify.sh - measures what a round of verification costs on three nodes.
#
# For each size in STATE_MIB (256 1024), it prints the time of a round and the
# rise of the leader's memory. At the last size, one thread overwrites a small
# file ROUNDS (3) times without a round and with one. For each number in FILES
# (100000 1000000), it prints time and memory on one node. All data is on the
# disk of BENCH_DIR (the build directory).
set -u
cd "$(dirname "$0")/../.." || exit 1
ROUNDS=${ROUNDS:-3}
CLUSTER_BASE=${BENCH_DIR:-${BUILD:-build}}
mkdir -p "$CLUSTER_BASE"
CLUSTER_BASE=$(cd "$CLUSTER_BASE" && pwd) || exit 1
. tests/lib/sh/cluster.sh
. tests/bench/installed.sh

ask() { timeout 900 "$RAFTFSCTL" --data "${DATA[lead]}" "$@" >/dev/null || fail "$* failed"; }
kib_of() { awk -v key="$1:" '$1 == key { print $2 }' "/proc/$(daemon_of "$lead")/status"; }

# The first round waits for whatever the writes have left to do.
measure_round() { # LABEL
	local before began
	ask verify
	echo 5 >"/proc/$(daemon_of "$lead")/clear_refs"
	before=$(kib_of VmRSS) began=$(milliseconds)
	ask verify
	round_ms=$(($(milliseconds) - began))
	printf '%-16s a round takes %6d ms, and the peak memory rises by %5d KiB\n' \
		"$1" "$round_ms" $(($(kib_of VmHWM) - before))
}

median_write_during() { # COMMAND...: prints microseconds
	local stop=$CLUSTER_DIR/stop writer
	rm -rf "$stop" "${MNT[lead]}/writes"
	must mkdir "${MNT[lead]}/writes"
	"$BUILD/tests/bench/small" overwrite "${MNT[lead]}/writes" 1 "$stop" \
		>"$CLUSTER_DIR/figures" &
	writer=$!
	cluster_state "pid $writer writer"
	"$@"
	touch "$stop"
	wait "$writer" || fail "a write failed"
	sed -n 's/^overwrite.p50 \([0-9.]*\) .*/\1/p' "$CLUSTER_DIR/figures"
}

measure_bytes() {
	local file=0 mib i without with
	installed_begin 3
	cluster_start
	lead=$(the_leader) || exit 1
	for mib in "$@"; do
		for (( ; file < mib / 32; file++)); do
			must dd if=/dev/urandom of="${MNT[lead]}/f$file" bs=1M count=32 status=none
		done
		measure_round "$mib MiB"
	done
	for ((i = 0; i < ROUNDS; i++)); do
		without=$(median_write_during sleep $((round_ms / 2000 + 1))) || exit 1
		with=$(median_write_during ask verify) || exit 1
		awk -v a="$without" -v b="$with" 'BEGIN {
			printf "median write: %.0f us, during a round %.0f us, ratio %.2f\n",
				a, b, b / a }'
	done
}

measure_files() {
	local made=0 files
	installed_begin 1
	cluster_start
	lead=1
	must mkdir -p "$CLUSTER_DIR"/source/{0..9}
	for directory in "$CLUSTER_DIR"/source/*; do
		for file in {1..1000}; do
			echo "the content of file $file" >"$directory/$file"
		done
	done
	ask limits --inodes 4000000
	for files in "$@"; do
		for (( ; made < files; made += 10000)); do
			ask apply "$CLUSTER_DIR/source" "/$made"
		done
		measure_round "$files files"
	done
}

read -r -a sizes <<<"${STATE_MIB-256 1024}"
read -r -a numbers <<<"${FILES-100000 1000000}"
[ ${#sizes[@]} = 0 ] || (measure_bytes "${sizes[@]}") || exit 1
[ ${#numbers[@]} = 0 ] || (measure_files "${numbers[@]}")
