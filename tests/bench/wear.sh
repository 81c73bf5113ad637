#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# wear.sh - measures the bytes that reach a node's disk on an aged tree. All systems and loads
# run side by side. See tests/bench/README.md, "Wear".
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/bench/machine.sh
. tests/bench/peers.sh
export LC_ALL=C PATH=$PATH:/usr/sbin
ALL_LOADS='rest echo queue mixed full'
: "${SYSTEMS:=raftfs local $(installed_peers)}" "${ROWS:=$ALL_LOADS}"
: "${BENCH_DIR:=$BUILD}" "${BENCH_OUT:=$BUILD/bench}"
export WEAR_SECONDS=${WEAR_SECONDS:-2400} AGED_FILES=${AGED_FILES:-10000} VOTERS=${VOTERS:-1}

for system in $SYSTEMS; do
	[[ " raftfs local $(installed_peers)" == *" $system "* ]] ||
		fail "SYSTEMS cannot have '$system'; choose from: raftfs local $(installed_peers)"
done
for load in $ROWS; do
	[[ " $ALL_LOADS " == *" $load "* ]] ||
		fail "ROWS cannot have '$load'; choose from: $ALL_LOADS"
done
for name in WEAR_SECONDS AGED_FILES VOTERS; do
	[[ ${!name} =~ ^[1-9][0-9]*$ ]] || fail "$name cannot be '${!name}'; give a number above 0"
done
((AGED_FILES >= 400)) || fail "AGED_FILES cannot be $AGED_FILES; give at least 400"
mkdir -p "$BENCH_DIR" "$BENCH_OUT" &&
	BENCH_SCRATCH=$(mktemp -d "$(realpath "$BENCH_DIR")/raftfs-test.XXXXXX") || exit 1
export BENCH_SCRATCH CLUSTER_BASE=$BENCH_SCRATCH FIGURES=$BENCH_OUT/wear
trap 'jobs -p | xargs -r kill; wait; rm -rf --one-file-system "$BENCH_SCRATCH"' EXIT
trap 'exit 1' INT TERM HUP

declare -A job_pid
start_job() { # SYSTEM LOAD...
	CLUSTER_STATE='' tests/bench/wear_job.sh "$@" >"$BENCH_SCRATCH/$*.log" 2>&1 </dev/null &
	job_pid[$*]=$!
}

{
	describe_machine "$BENCH_DIR"
	printf '# %s\n' "WEAR_SECONDS $WEAR_SECONDS" "AGED_FILES $AGED_FILES" "VOTERS $VOTERS"
} >"$FIGURES"
# Only raftfs puts off much of its writing, so the others can run their loads one after another.
for system in $SYSTEMS; do
	loads=$ROWS
	[[ $system == @(raftfs|local) ]] || loads=${ROWS/full/}
	if [ "$system" = raftfs ]; then
		for load in $loads; do start_job raftfs "$load"; done
	elif [[ $loads == *[a-z]* ]]; then
		# shellcheck disable=SC2086 # words
		start_job "$system" $loads
	fi
done
echo "The trees age, and then the loads run for $WEAR_SECONDS s." >&2
status=0
for job in "${!job_pid[@]}"; do
	wait "${job_pid[$job]}" && continue
	tail -n 40 "$BENCH_SCRATCH/$job.log" >&2
	echo "This job has failed: $job" >&2
	status=1
done
[ "$status" = 0 ] || PAGE=''
python3 -B -X utf8 tests/bench/report/wear_report.py "$FIGURES" ${PAGE:+"$PAGE"} && exit "$status"
