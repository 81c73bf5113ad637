#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# scale.sh - measures costs against the size of the state, of a directory and of the
# cluster. tests/bench/README.md has the variables.
set -u
cd "$(dirname "$0")/../.." || exit 1
out=${BENCH_OUT:-${BUILD:-build}/bench}
CLUSTER_BASE=${BENCH_DIR:-${BUILD:-build}}
mkdir -p "$CLUSTER_BASE" "$out"
CLUSTER_BASE=$(cd "$CLUSTER_BASE" && pwd) || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/encrypted.sh
. tests/bench/installed.sh
. tests/bench/machine.sh

measure() { # N SERIES SIZE: on the mount of node N
	must run_with_deadline $((2 * WORK_DEADLINE)) python3 -B tests/bench/scale_load.py \
		"$2" "$3" "${MNT[$1]}" "$(daemon_of "$1")" >>"$out/scale-$2"
}

series_alone() { # SERIES SIZE
	installed_begin 1
	cluster_start
	must ctl 1 limits --bytes 64G --inodes 16000000 >/dev/null
	measure 1 "$@"
}

series_learners() { # COUNT
	local n l
	installed_begin $((3 + $1))
	PEERS=$(cut -d , -f 1-3 <<<"$PEERS")
	NODES=3
	cluster_start
	for ((n = 4; n <= 3 + $1; n++)); do
		NODES=$n
		invite 1 "$n" "${ADDR[n]}" --learner
		node_start "$n" --listen "${ADDR[n]}"
		wait_for touch "${MNT[n]}/joined" || fail "n$n does not join"
		if ((n - 3 == $1 || ((n - 3) & (n - 4)) == 0)); then # 1, 2, 4, ...
			l=$(the_leader) || exit 1
			measure "$l" learners $((n - 3))
		fi
	done
}

describe_machine "$CLUSTER_BASE" >"$out/scale-run"
for series in ${SERIES:-state names learners}; do
	note "measuring $series"
	rm -f "$out/scale-$series"
	case $series in
	state) (series_alone state "${STATE_MIB:-10240}") ;;
	names) (series_alone names "${NAMES:-1000000}") ;;
	learners) (series_learners "${LEARNERS:-20}") ;;
	*) fail "no series $series" ;;
	esac || exit 1
done
python3 -B tests/bench/report/scale_report.py "$out" ${PAGE:+"$PAGE"}
