#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# lines.sh - measures a copy, a snapshot and the idle traffic on slow lines, and prints the tables.
# See tests/bench/README.md, "Home lines".
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/bench/machine.sh
. tests/bench/peers.sh
out=${BENCH_OUT:-${BUILD:-build}/bench}
disk=${BENCH_DIR:-${BUILD:-build}}
FIGURES=$out/lines
UPLINKS=${UPLINKS:-1000,300,30,0 10000,1000,30,0 10000,300,30,1}
SYSTEMS=${SYSTEMS:-tcp raftfs $(installed_peers | grep -o etcd)}
ROWS=${ROWS:-copy snapshot idle}

check_variable() { # NAME PATTERN_OF_A_WORD
	[[ "${!1} " =~ ^(($2)\ +)+$ ]] && return
	echo "$1 cannot be '${!1}'; see tests/bench/README.md" >&2
	exit 1
}
check_variable UPLINKS '[1-9][0-9]*(,[0-9]+){3}'
check_variable SYSTEMS 'tcp|raftfs|etcd'
check_variable ROWS 'copy|snapshot|idle'

mkdir -p "$out" "$disk" || exit 1
describe_machine "$disk" >"$FIGURES"
[[ $SYSTEMS != *etcd* ]] || note_version etcd etcd --version
rc=0
for line in $UPLINKS; do
	for job in $ROWS; do
		for system in $SYSTEMS; do
			[[ $job != idle || ($system != tcp && $line = "${UPLINKS%% *}") ]] ||
				continue
			echo "measuring $job of $system on $line" >&2
			CLUSTER_BASE=$(realpath "$disk") tests/bench/line_job.sh "$line" "$job" \
				"$system" "$FIGURES" >"$out/lines.log" 2>&1 && continue
			cat "$out/lines.log" >&2
			rc=1 PAGE='' # an incomplete table is only printed
		done
	done
done
python3 -B tests/bench/report/line_report.py "$FIGURES" ${PAGE:+"$PAGE"} && exit "$rc"
