# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced by system.sh - a cluster behind delay_proxy.c, and the rows that need it.
# n1 is the leader. Each row prints lines "COLUMN FIGURE VALUE", among them the
# round trip that it has really had.
#
# A node keeps its read lease for a while after its last read, and writes wait for
# it. So n3 is left alone until the row "reader", which is the last but one.

NODE_PORT=7421

start_network() {
	local n
	coproc PROXY { exec "$BUILD/tests/bench/delay_proxy" "${ADDR[1]#*:}" "$NODE_PORT" \
		"${ADDR[@]%:*}"; }
	cluster_state "pid $PROXY_PID ${ADDR[1]%:*}"
	set_delays 0 0 0 0 >/dev/null
	for n in 1 2 3; do
		node_launch "$n" --listen "${ADDR[n]%:*}:$NODE_PORT"
	done
	wait_for cluster_is_one || fail "they did not become one cluster"
	lead_from_n1
}

n1_leads() { [ "$(metric_of 1 is_leader)" = 1 ] || { ctl 1 transfer n1 >&2 && false; }; }
lead_from_n1() { wait_for n1_leads || fail "n1 does not become the leader"; }

# Prints the measured round trip between n1 and the node that is farthest from it.
set_delays() { # TAG MICROSECONDS_TO_N1 TO_N2 TO_N3
	local figure value
	echo "${*:2}" >&"${PROXY[1]}"
	for _ in p50 p99 rate; do
		read -r -t "$DEADLINE" -u "${PROXY[0]}" figure value _ ||
			fail "the proxy does not answer"
		[[ $figure != *.p50 ]] || echo "floor round-trip-$1.p50 $value"
	done
}
set_round_trip() { set_delays "$1ms" $(($1 * 500)) $(($1 * 500)) $(($1 * 500)); } # MS

# shellcheck disable=SC2034 # for workloads.sh
use_node() { NODE=$1 HERE=${MNT[$1]}/$DIRECTORY; } # N
in_column() { sed "s/^/$1 /" || exit 1; }          # COLUMN

overwrite_at() { # MS FACTOR_OF_SECONDS
	local column n=0
	use_node 1
	program small load "$HERE" 1 0 overwrite >/dev/null # makes the files
	await_no_lease 3
	set_round_trip "$1"
	for column in leader follower; do
		use_node $((++n))
		program small load "$HERE" 1 "$(times_each "$2")" overwrite |
			tagged "$1ms" | in_column "$column" || exit 1
	done
}
row_rtt1() { overwrite_at 1 1; }
row_rtt20() { overwrite_at 20 4; }

row_bulk() {
	use_node 1
	set_round_trip 20
	{ row_apply apply-20ms && row_cp cp-20ms; } | in_column leader || exit 1
}

# The reader watches another file than the writer writes, ten times a second.
row_reader() {
	local reader paced=(program small load "${MNT[1]}/$DIRECTORY" 1 "$PACED_SECONDS" paced)
	use_node 1
	bounded mkdir "$HERE/watched"
	program small load "$HERE/watched" 1 0 stat >/dev/null
	await_no_lease 3
	set_delays 20ms 0 0 20000
	"${paced[@]}" | in_column leader || exit 1
	rm -f "$CLUSTER_DIR/stop"
	use_node 3
	program small watch "$HERE/watched" 1 "$CLUSTER_DIR/stop" >"$CLUSTER_DIR/watched" &
	reader=$!
	sleep 0.5 # in which it gets its lease
	"${paced[@]}" | tagged reader | in_column leader || exit 1
	: >"$CLUSTER_DIR/stop"
	wait "$reader" || fail "the reader has failed"
	in_column follower <"$CLUSTER_DIR/watched"
}

# As at a prompt, there is a pause between two commands. The first reads are not
# timed, because a node that has not read for a while has no lease.
row_far() {
	local i file=${MNT[2]}/$DIRECTORY/conf/key
	use_node 1
	bounded sh -c 'mkdir "$1" && echo v >"$1/key"' _ "$HERE/conf"
	set_delays 150ms 0 150000 0
	bounded cat "$file" "$file" >/dev/null
	for ((i = 0; i < ECHOES; i++)); do
		sleep 0.1
		timed cat-150ms 1 cat "$file"
	done | in_column follower || exit 1
	for ((i = 0; i < ECHOES; i++)); do
		sleep 0.1
		timed echo-150ms 1 sh -c 'echo w >"$1"' _ "$file"
	done | sed 'p; s/ /.worst /' | in_column follower || exit 1
}

run_network_row() { # ROW
	DIRECTORY=$1$((++directory_count))
	lead_from_n1
	bounded mkdir "${MNT[1]}/$DIRECTORY"
	"row_$1" >"$CLUSTER_DIR/row"
	set_delays 0 0 0 0 >/dev/null
}

turn_of_network() { # ROW TURN
	[ "$2" != 0 ] || return 0
	without_election "$1" run_network_row "$1"
	cut -d ' ' -f 1-3 "$CLUSTER_DIR/row" >>"$FIGURES"
}
