#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# own_writes.sh - the large writes of a follower cross its link once: the leader does not send
# them back (raft/transport/references.h).
set -u
cd "$(dirname "$0")/../../.." || exit 1
CLUSTER_NET=netns
. tests/lib/sh/cluster.sh

on_node() { ip netns exec "$(net_name "$1")" "${@:2}"; }
received_kib() { on_node "$1" cat /proc/net/dev | awk '$1 == "eth0:" { print int($2 / 1024) }'; }

cluster_begin 3
on_node 2 tc qdisc add dev eth0 root tbf rate 100mbit burst 16kb latency 100ms 2>/dev/null ||
	skip "needs tc with tbf"
cluster_start --timeout "$((DEADLINE / 2))"
make_leader 1
head -c 16M /dev/urandom >"$CLUSTER_DIR/source"

before=$(received_kib 2)
must at_length dd if="$CLUSTER_DIR/source" of="${MNT[2]}/file" bs=512K status=none
received=$(($(received_kib 2) - before))
note "n2 has written 16384 KiB, and received $received KiB"
# TCP's acknowledgments count too. If a stall breaks the link, the write in flight does return.
((received < 8192)) || fail "the writes have returned to n2"
for n in 1 2 3; do
	must wait_for cmp "$CLUSTER_DIR/source" "${MNT[n]}/file"
done
[ -n "${LONG:-}" ] || exit 0

# RF5: the leader's uplink is now the slowest link.
must on_node 1 tc qdisc add dev eth0 root tbf rate 20mbit burst 16kb latency 20ms
make_leader 1
before=$(received_kib 3)
must at_length dd if="$CLUSTER_DIR/source" of="${MNT[2]}/second" bs=512K status=none
received=$(($(received_kib 3) - before))
note "when n2 had written 16384 KiB more, n3 had received $received KiB"
((received > 11264)) || fail "the writer has left n3 behind"
