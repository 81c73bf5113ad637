#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# renumbered.sh - all machines get new addresses, which the cluster was told
# before. n1 and n2 find each other there, even if they start before their
# machines have the addresses. n3 was off all the time and needs --listen once.
set -u
cd "$(dirname "$0")/../../.." || exit 1
CLUSTER_NET=netns
. tests/lib/sh/cluster.sh

new_address() { echo "10.77.0.2$1"; }
lose_address() { must ip -n "$(net_name "$1")" address flush dev eth0; }
get_address() { must ip -n "$(net_name "$1")" address add "$(new_address "$1")/24" dev eth0; }
is_late() { grep -q "cannot listen on $(new_address "$1"):7420" "${LOG[$1]}"; }

cluster_begin 3
cluster_start
node_stop 3 || fail "n3 ended badly"
for i in 1 2 3; do
	ctl 1 member address "n$i" "$(new_address "$i"):7420" || fail "no new address"
done
node_stop 2 && node_stop 1 || fail "they ended badly"
for i in 1 2 3; do lose_address "$i"; done

note "a start before the machine has its address"
node_launch 1
node_launch 2
wait_for is_late 1 || fail "n1 does not say that it waits"
sleep 2 # it tries twice a second, and must log the failure only once
[ "$(grep -c "cannot listen on" "${LOG[1]}")" -le 2 ] || fail "n1 says it again and again"
for i in 1 2 3; do get_address "$i"; done
wait_for cluster_is_one || fail "n1 and n2 do not meet"

note "n3"
JOIN[3]=$(new_address 1):7420
node_start 3
must wait_for grep -q "if it has moved, start it with --listen HOST:PORT" "${LOG[3]}"
node_stop 3 || fail "n3 ended badly"
node_start 3 --listen "$(new_address 3):7420"
wait_for cluster_is_one || fail "n3 does not find them"
node_stop 3 || fail "n3 ended badly"
node_start 3
wait_for cluster_is_one || fail "n3 has forgotten where it is"
