#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# alone
# slow.sh - much data is written while each node can send only RATE kbit/s.
# The leader stays, every node can read, and small writes are committed
# between the large ones. So no heartbeat may be later than the election timeout
# of 0.6 s (docs/sites.md).
#
# usage: slow.sh [NODES [RATE [MIB]]]
set -u
cd "$(dirname "$0")/../../.." || exit 1
CLUSTER_NET=netns
. tests/lib/sh/cluster.sh

nodes=${1:-3} rate=${2:-8000} mib=${3:-2}

slow_down() { # N: limits what it sends, with a short queue as a modem has
	ip netns exec "$(net_name "$1")" tc qdisc add dev eth0 root tbf \
		rate "${rate}kbit" burst 4kb latency 400ms 2>/dev/null ||
		skip "needs tc with tbf"
}
term() { status_of "$1" term; }
write_much() { # N: writes one entry after the other
	dd if=/dev/urandom of="${MNT[$1]}/much.$1" bs=1M count="$mib" status=none
}
# Reads on all nodes and makes small writes until the large ones are done.
go_on() {
	local i began took longest=0 reads=0 lines=0
	while kill -0 "$@" 2>/dev/null; do
		in_time sh -c "echo line >>'${MNT[1]}/lines'" || fail "no small write"
		lines=$((lines + 1))
		for ((i = 1; i <= NODES; i++)); do
			began=$(milliseconds)
			in_time cat "${MNT[i]}/key" >/dev/null ||
				fail "n$i does not read"
			took=$(($(milliseconds) - began))
			reads=$((reads + 1))
			[ "$took" -le "$longest" ] || longest=$took
		done
		sleep 0.1 # leave some of the link to the writers
	done
	[ "$reads" -gt 0 ] || fail "the large writes were over at once"
	[ "$(wc -l <"${MNT[2]}/lines")" = "$lines" ] || fail "lines are lost"
	note "$reads reads, the longest took $longest ms; $lines small writes"
}

cluster_begin "$nodes"
cluster_start
echo before >"${MNT[1]}/key"
for ((i = 1; i <= NODES; i++)); do slow_down "$i"; done
l=$(the_leader) || exit 1
f=$(follower "$l") || exit 1
before=$(term "$l")
note "n$l leads in term $before, n$l and n$f write $mib MiB each"
began=$(milliseconds)
write_much "$l" &
one=$!
write_much "$f" &
other=$!
go_on "$one" "$other"
wait "$one" && wait "$other" || fail "a large write failed"
note "written in $(($(milliseconds) - began)) ms"
[ "$(term "$l")" = "$before" ] ||
	fail "the leader changed: term $(term "$l") after $before"
