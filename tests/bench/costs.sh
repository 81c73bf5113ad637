#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# costs.sh - measures failover, memory and the cost of single features, and prints one table.
# See tests/bench/README.md, "Further costs".
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/bench/machine.sh
out=${BENCH_OUT:-${BUILD:-build}/bench}
disk=${BENCH_DIR:-${BUILD:-build}}
mkdir -p "$out" "$disk" || exit 1

# These nodes have no guard, because it would restart the killed leader.
failover() {
	rm -f "$out/secret"
	"${RAFTFSCTL:-${BUILD:-build}/raftfsctl}" secret "$out/secret" &&
		NODE_OPTIONS="--secret $out/secret ${NODE_OPTIONS:-}" \
			tests/cluster/faults/failover.sh
	rm -f "$out/secret"
}

for part in ${PARTS:-failover memory encryption inotify verify}; do
	case $part in
	failover) command=(failover) ;;
	memory | verify) command=("tests/bench/$part.sh") ;;
	encryption | inotify) command=(tests/bench/overhead.sh "$part") ;;
	*) echo "PARTS cannot have '$part'; see tests/bench/README.md" >&2 && exit 1 ;;
	esac
	echo "measuring $part" >&2
	describe_machine "$disk" >"$out/cost-$part.run"
	# A missed target is not an error here. The report notices a missing figure.
	CLUSTER_BASE=$(realpath "$disk") "${command[@]}" >"$out/cost-$part"
done
python3 -B tests/bench/report/cost_report.py "$out" ${PAGE:+"$PAGE"}
