#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# moved_first.sh - machines get new addresses before their cluster is told: first one, then
# all. The steps of docs/members.md bring them together again, founders and joined nodes.
set -u
cd "$(dirname "$0")/../../.." || exit 1
CLUSTER_NET=netns
. tests/lib/sh/cluster.sh
. tests/lib/sh/encrypted.sh

move() { # N HOST
	must node_stop "$1"
	must in_net "$1" ip address flush dev eth0
	must in_net "$1" ip address add "$2/24" dev eth0
	ADDR[$1]=$2:7420
}

encrypted_begin 3 2
node_start 1 --secret "$SECRET"
node_start 2 --secret "$SECRET"
await_serving 1
must ctl 1 set /value 1
invite 1 3
node_start 3
must wait_for members_are 1 'n1=voter n2=voter n3=voter'

note 'one machine'
move 3 10.77.0.13
must wait_for ctl 1 member address n3 "${ADDR[3]}"
node_start 3
must wait_for health_says 3 'listen'
must node_stop 3
node_start 3 --listen "${ADDR[3]}"
replicates 3 1

note 'all machines'
for i in 1 2 3; do move "$i" "10.77.0.2$i"; done
JOIN=()
PEERS=n1=${ADDR[1]},n2=${ADDR[2]},n3=${ADDR[3]}
for i in 1 2 3; do node_start "$i"; done
for i in 1 2 3; do must wait_for ctl 1 member address "n$i" "${ADDR[i]}"; done
for i in 1 2 3; do must wait_for health_says "$i" '^OK'; done
replicates 3 2
