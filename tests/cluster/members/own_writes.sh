#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# own_writes.sh - the large writes of a follower cross its link once: the leader does not send
# them back (raft/transport/references.h).
set -u
cd "$(dirname "$0")/../../.." || exit 1
CLUSTER_NET=netns
. tests/lib/sh/cluster.sh

on_n2() { ip netns exec "$(net_name 2)" "$@"; }
received_kib() { on_n2 cat /proc/net/dev | awk '$1 == "eth0:" { print int($2 / 1024) }'; }

cluster_begin 3
on_n2 tc qdisc add dev eth0 root tbf rate 100mbit burst 16kb latency 100ms 2>/dev/null ||
	skip "needs tc with tbf"
cluster_start --timeout "$((DEADLINE / 2))"
make_leader 1
head -c 16M /dev/urandom >"$CLUSTER_DIR/source"

before=$(received_kib)
must at_length dd if="$CLUSTER_DIR/source" of="${MNT[2]}/file" bs=512K status=none
received=$(($(received_kib) - before))
note "n2 has written 16384 KiB, and received $received KiB"
# TCP's acknowledgments count too. If a stall breaks the link, the write in flight does return.
((received < 8192)) || fail "the writes have returned to n2"
for n in 1 2 3; do
	must wait_for cmp "$CLUSTER_DIR/source" "${MNT[n]}/file"
done
