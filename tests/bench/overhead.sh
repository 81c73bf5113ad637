#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# overhead.sh encryption|inotify - measures what that feature costs in processor
# time. Nobody watches the files.
#
# Each of ROUNDS (10) rounds founds one cluster with and one without the feature,
# in alternating order. THREADS (1) threads overwrite files of 100 bytes COUNT
# (20000) times on the leader's mount of each.
#
# The two take turns in 20 slices, so that other load on the machine hits both
# alike. The figure is the time of all three daemons. For inotify, the script fails
# if the median ratio is above 1.02. Encryption has no target. All data is on the
# disk of BENCH_DIR (the build directory).
set -u
cd "$(dirname "$0")/../.." || exit 1
ROUNDS=${ROUNDS:-10}
COUNT=${COUNT:-20000}
THREADS=${THREADS:-1}
SLICES=20
TARGET=''
FEATURE=${1:?encryption or inotify}
CLUSTER_BASE=$(realpath "${BENCH_DIR:-${BUILD:-build}}") || exit 1
. tests/lib/sh/cluster.sh
. tests/bench/installed.sh

# A cluster is named by its first node: 1 lacks the feature, and 4 has it.
found() { # FIRST
	local n options=(--secret "$CLUSTER_DIR/secret") encrypted=yes
	case $FEATURE.$1 in
	encryption.1) options=() encrypted=no ;;
	inotify.1) options+=(--inotify off) TARGET=1.02 ;;
	esac
	PEERS=$(cut -d , -f "$1-$(($1 + 2))" <<<"$all_peers")
	for n in "$1" $(($1 + 1)) $(($1 + 2)); do
		node_launch "$n" --supervise "${options[@]}"
	done
	must wait_for node_is_up "$1"
	must wait_for ctl "$1" transfer "n$1" >/dev/null
	must test "$(status_of "$1" encrypted)" = "$encrypted"
	overwrite "$1" 1000
}
overwrite() { # FIRST COUNT
	must "$BUILD/tests/bench/overwrite" "${MNT[$1]}" 64 "$THREADS" "$2" 100 >/dev/null
}
processor_ms() { # FIRST
	local n
	for n in "$1" $(($1 + 1)) $(($1 + 2)); do
		cat "/proc/$(daemon_of "$n")/task/"*/schedstat
	done | awk '{ ns += $1 } END { printf "%d", ns / 1e6 }'
}
round() { # FIRST FIRST: prints the times without and with the feature
	local i plain with
	found "$1"
	found "$2"
	plain=$(processor_ms 1) with=$(processor_ms 4)
	for ((i = 0; i < SLICES; i++)); do
		overwrite "$1" $((COUNT / SLICES))
		overwrite "$2" $((COUNT / SLICES))
	done
	echo $(($(processor_ms 1) - plain)) $(($(processor_ms 4) - with))
	for i in 6 5 4 3 2 1; do
		must node_stop "$i"
		rm -r "${DATA[i]}"
	done
}

cluster_begin 6
cluster_state "processes $CLUSTER_DIR/"
all_peers=$PEERS
must "$RAFTFSCTL" secret "$CLUSTER_DIR/secret"
for ((r = 0; r < ROUNDS; r++)); do
	round $((r % 2 ? 4 : 1)) $((r % 2 ? 1 : 4)) >>"$CLUSTER_DIR/times"
done
NODES=0 # their logs do not explain a missed target
awk '{ printf "%.3f = %d ms with / %d ms without\n", $2 / $1, $2, $1 }' \
	"$CLUSTER_DIR/times" | sort -n | awk -v target="$TARGET" '
	{ print; ratio[NR] = $1 }
	END {
		median = (ratio[int((NR + 1) / 2)] + ratio[int(NR / 2) + 1]) / 2
		printf "median: %.3f%s\n", median, target ? "; target: at most " target : ""
		exit target && median > target
	}'
