#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# late_address.sh - a member whose machine has other addresses, but not yet its own, serves
# its copy, says what it waits for, and takes part when the address comes. names.sh has the
# empty node that refuses a wrong address.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

address() { must ip -n "$(net_name 2)" address "$1" "$2" dev eth0; } # add|del ADDRESS
listens_on() { [ "$(status_of 2 listen)" = "$1" ]; }
takes_part() {
	must wait_for listens_on "${ADDR[2]}"
	must wait_for cluster_is_one
	must wait_for health_says 2 '^OK'
}
stop_and_lose_address() {
	must node_stop 2
	address del 10.77.0.2/24
}

member_waits() { # [OPTION...]
	stop_and_lose_address
	node_start 2 "$@"
	must test "$(in_time cat "${MNT[2]}/key")" = old
	must health_says 2 "this node waits for its address ${ADDR[2]}"
	must wait_for grep -q 'no link to n1: this node waits for its own' "${LOG[2]}"
	address add 10.77.0.2/24
	takes_part
}

# The cluster was moved from the LAN to a VPN, and --peers was never changed.
member_leaves_its_old_address() {
	stop_and_lose_address
	PEERS=n1=${ADDR[1]},n2=172.17.0.1:7420 node_start 2
	must wait_for health_says 2 "listens on 172.17.0.1:7420, but the cluster calls it"
	address add 10.77.0.2/24
	takes_part
}

link_local_address_is_no_network() {
	stop_and_lose_address
	address del 172.17.0.1/16
	address add 169.254.7.7/16
	DATA[2]=$CLUSTER_DIR/empty
	PEERS=n2=${ADDR[2]} node_start 2
	must health_says 2 'waits for its address'
	address add 10.77.0.2/24
	must wait_for listens_on "${ADDR[2]}"
}

CLUSTER_NET=netns
cluster_begin 2
cluster_start
echo old >"${MNT[2]}/key" || fail 'no write'
address add 172.17.0.1/16
member_waits
member_waits --listen "${ADDR[2]}"
member_leaves_its_old_address
link_local_address_is_no_network
