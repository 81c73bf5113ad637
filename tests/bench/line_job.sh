#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# line_job.sh - measures one job of one system on one line (tests/bench/README.md, "Home lines").
#
# usage: line_job.sh LINE JOB SYSTEM RESULTS
#
# It appends lines "LINE/JOB SYSTEM FIGURE VALUE" to the file RESULTS.
set -u
cd "$(dirname "$0")/../.." || exit 1
line=$1 job=$2 system=$3 results=$4
CLUSTER_NET=netns
. tests/lib/sh/cluster.sh
. tests/bench/installed.sh
. tests/bench/line_systems.sh

BLOCK_BYTES=$((1020 << 10)) MTU=1420 PATIENCE_SECONDS=600
blocks=$((${line%%,*} < 3000 ? 3 : ${line%%,*} / 1000))
[ "$job" != snapshot ] || blocks=$((3 * blocks))
blocks=${BLOCKS:-$blocks}

record() { echo "$line/$job $system $1 $2" >>"$CLUSTER_DIR/figures"; } # FIGURE VALUE

# --- The lines ----------------------------------------------------------------

namespace_of() { echo "/run/netns/$(net_name "$1")"; }
on_node() { nsenter --net="$(namespace_of "$1")" "${@:2}"; } # N COMMAND...

route_through() { # DEVICE
	local n
	for n in 1 2 3; do
		must on_node "$n" ip link set "$1" mtu "$MTU" up
	done
	for n in 1 2 3; do
		must on_node "$n" ip route replace "${ADDR[n]%.*}.0/24" dev "$1" \
			src "${ADDR[n]%:*}" congctl cubic
	done
}

slow_down() {
	local n
	"$BUILD/tests/bench/uplinks" "$line" "${namespaces[@]}" >"$CLUSTER_DIR/late" &
	cluster_state "pid $! ${namespaces[0]}"
	disown
	wait_for test -s "$CLUSTER_DIR/late" || fail "the uplinks do not start"
	for n in 1 2 3; do # the reverse path filter rejects a device without an address
		must on_node "$n" ip address add "${ADDR[n]%:*}/32" dev uplink
	done
	route_through uplink
}

# Prints a sum of the node's columns in /proc/net/dev.
counted() { on_node "$1" awk "/uplink:/ { printf \"%.0f\", $2 }" /proc/net/dev; } # N SUM
traffic_of() { counted "$1" '$2 + $10'; }
sent_by() { counted "$1" '$10'; }
sent_by_all() { echo $(($(sent_by 1) + $(sent_by 2) + $(sent_by 3))); }

# --- The cluster --------------------------------------------------------------

write_small() { "${system}_write" "$1" small "$CLUSTER_DIR/small"; } # N
write_blocks() { # N
	local i
	for ((i = 0; i < blocks; i++)); do
		head -c "$BLOCK_BYTES" /dev/urandom >"$CLUSTER_DIR/block"
		"${system}_write" "$1" "block$i" "$CLUSTER_DIR/block" || record failed 1
	done
}

find_leader() { # sets $lead
	for lead in 1 2 3; do
		! node_is_gone "$lead" && "${system}_leads" "$lead" && return
	done
	return 1
}
third_node() { echo $((1 + 2 + 3 - $1 - $2)); } # N N
highest() { # term|applied
	local n
	for n in 1 2 3; do
		echo $(($("${system}_$1" "$n") + 0))
	done | sort -n | tail -n 1
}

start_nodes() {
	local n
	printf '%100s' '' >"$CLUSTER_DIR/small"
	for n in 1 2 3; do
		"${system}_launch" "$n"
	done
	for n in 1 2 3; do
		must wait_for write_small "$n"
	done
	must wait_for find_leader
}

# TCP and the nodes must forget the fast network on which the job was prepared.
move_to_line() {
	slow_down
	sleep "${REST_SECONDS:-15}"
	must wait_for find_leader
}

await_index() { # INDEX: false if some node does not apply it in time
	local n end=$((SECONDS + PATIENCE_SECONDS))
	for n in 1 2 3; do
		until (($("${system}_applied" "$n") + 0 >= $1)); do
			((SECONDS < end)) || return 1
			sleep 0.2 # between two looks
		done
	done
}

# --- Jobs ---------------------------------------------------------------------

probe() { # N
	local began
	while [ -e "$CLUSTER_DIR/probing" ]; do
		began=$(milliseconds)
		write_small "$1" || record failed 1
		record small-ms $(($(milliseconds) - began))
		sleep 0.5 # between two writes
	done
}

measure() { # PROBED_NODE COMMAND...: false if it has not ended
	local term sent began prober rc=0
	term=$(highest term) sent=$(sent_by_all)
	: >"$CLUSTER_DIR/probing"
	probe "$1" &
	prober=$! began=$(milliseconds)
	"${@:2}" || rc=1
	record ms $(($(milliseconds) - began))
	record unfinished "$rc"
	record sent $(($(sent_by_all) - sent))
	rm "$CLUSTER_DIR/probing"
	wait "$prober"
	record elections $(($(highest term) - term))
	return "$rc"
}

copy_to_all() { write_blocks "$1" && await_index "$(highest applied)"; } # N
job_copy() {
	local writer
	move_to_line
	writer=$(follower "$lead")
	measure "$(third_node "$lead" "$writer")" copy_to_all "$writer"
}

catch_up() { "${system}_launch" "$1" && await_index "$2"; } # N INDEX
job_snapshot() {
	local away
	away=$(follower "$lead")
	"${system}_stop" "$away"
	write_blocks "$lead"
	[ ! -s "$CLUSTER_DIR/figures" ] || fail "a write has failed on the fast network"
	"${system}_outrun_log" "$lead"
	move_to_line
	if measure "$(third_node "$lead" "$away")" catch_up "$away" "$(highest applied)"; then
		wait_for "${system}_has_installed" "$away" || fail "n$away has needed no snapshot"
	fi
}

job_idle() {
	local other of_leader of_follower began
	REST_SECONDS=${REST_SECONDS:-90} move_to_line # the start of a cluster must not count
	other=$(follower "$lead")
	of_leader=$(traffic_of "$lead") of_follower=$(traffic_of "$other") began=$(milliseconds)
	sleep "${IDLE_SECONDS:-60}"
	record leader $(($(traffic_of "$lead") - of_leader))
	record follower $(($(traffic_of "$other") - of_follower))
	record ms $(($(milliseconds) - began))
}

plain_tcp() {
	local ms
	slow_down
	ms=$(at_length python3 tests/bench/plain_tcp.py "$job" "$blocks" "$BLOCK_BYTES" \
		"${ADDR[1]%:*}" "${namespaces[@]}") || fail "plain TCP has failed"
	record ms "$ms"
	record sent "$(sent_by_all)"
}

installed_begin 3
namespaces=("$(namespace_of 1)" "$(namespace_of 2)" "$(namespace_of 3)")
route_through eth0
if [ "$system" = tcp ]; then
	plain_tcp
else
	start_nodes
	"job_$job"
fi
record blocks "$blocks"
record payload $((blocks * BLOCK_BYTES))
record late-ms "$(tail -n 1 "$CLUSTER_DIR/late")"
cat "$CLUSTER_DIR/figures" >>"$results"
