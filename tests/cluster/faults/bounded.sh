#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# bounded.sh - however often a few files are overwritten, log and state stay
# small on every node, and a restart has little to replay.
#
# The disk usage of each data directory is measured once a second, and must always
# be below BOUND_MIB. At the end each node is killed and started again while
# clients write, and then all nodes are stopped and started. No start may replay
# more than four times the entries after which a flush is due (kv/state/flusher.h).
#
# The long half makes COUNT=2000000 overwrites of 100 bytes. Otherwise
# there are fewer and larger ones, so that a log that is never cut would
# exceed the bound as well.
# long half
set -u
cd "$(dirname "$0")/../../.." || exit 1
if [ -n "${LONG:-}" ]; then
	COUNT=${COUNT:-2000000} BYTES=${BYTES:-100}
fi
COUNT=${COUNT:-20000}
BYTES=${BYTES:-32768}
FILES=${FILES:-100}
THREADS=${THREADS:-32}
BOUND_MIB=${BOUND_MIB:-500}
FLUSH_ENTRIES=$(((64 << 20) / BYTES))
((FLUSH_ENTRIES <= 100000)) || FLUSH_ENTRIES=100000
. tests/lib/sh/cluster.sh

sample() { # until $CLUSTER_DIR/over exists, writes lines with the KiB of each node
	local i line
	while [ ! -e "$CLUSTER_DIR/over" ]; do
		line=''
		for ((i = 1; i <= NODES; i++)); do
			# Ignore errors, because files come and go meanwhile.
			line+="$(du -sk "${DATA[i]}" 2>/dev/null | cut -f 1) "
		done
		echo "$line"
		sleep 1 # the interval of the measurement
	done >>"$CLUSTER_DIR/samples"
}
largest() { # N: in MiB
	awk -v n="$1" '$n > most { most = $n } END { printf "%.1f", most / 1024 }' \
		"$CLUSTER_DIR/samples"
}
restart() { # N WHAT: starts it, and checks how much it replays
	local began took from to
	began=$(milliseconds)
	node_start "$1"
	took=$(($(milliseconds) - began))
	read -r from to < <(sed -n 's/.*state recovered from=\(.*\) to=/\1 /p' "${LOG[$1]}" | tac)
	echo "n$1: up after $2 within $took ms, $((to - from)) entries replayed"
	((to > 0 && to - from <= 4 * FLUSH_ENTRIES)) || fail "n$1 replays $from to $to after $2"
}

cluster_begin 3
NODE_OPTIONS+=" --timeout $DEADLINE"
cluster_start
must mkdir "${MNT[1]}/hot"
sample &
sampler=$!
cluster_state "pid $sampler sampler"

l=$(the_leader) || exit 1
"$BUILD/tests/bench/overwrite" "${MNT[l]}/hot" "$FILES" "$THREADS" \
	"$COUNT" "$BYTES" || fail "overwriting"
for ((i = 1; i <= NODES; i++)); do
	echo "n$i: largest data directory $(largest "$i") MiB," \
		"now $(du -sk "${DATA[i]}" | awk '{ printf "%.1f", $1 / 1024 }') MiB"
done

# A killed node has not flushed its state, so it has the most entries to replay.
for ((i = 1; i <= NODES; i++)); do
	l=$(the_leader) || exit 1
	"$BUILD/tests/bench/overwrite" "${MNT[l]}/hot" "$FILES" \
		"$THREADS" $((COUNT / 20 + 1)) "$BYTES" >/dev/null || fail "overwriting"
	node_kill9 "$i"
	restart "$i" SIGKILL
	wait_for cluster_is_one || fail "n$i did not come back"
done
for ((i = 1; i <= NODES; i++)); do
	must node_stop "$i"
done
for ((i = 1; i <= NODES; i++)); do
	restart "$i" "a stop"
done
wait_for cluster_is_one || fail "no cluster after the restart"
trees_are_equal || fail "the trees differ"

touch "$CLUSTER_DIR/over"
wait "$sampler"
[ "$(wc -l <"$CLUSTER_DIR/samples")" -gt 3 ] || fail "nothing was measured"
for ((i = 1; i <= NODES; i++)); do
	most=$(largest "$i")
	echo "n$i: largest data directory in all $most MiB of $BOUND_MIB"
	awk -v m="$most" -v b="$BOUND_MIB" 'BEGIN { exit !(m > 0 && m < b) }' ||
		fail "n$i: its data directory grew to $most MiB"
done
