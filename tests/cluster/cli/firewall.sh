#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# firewall.sh - if a firewall keeps calls out of a node, `health` names the port at both
# ends. It never advises starting or replacing a node that runs. A founder with other
# peers is named as such.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

filter() { # N -A|-D TARGET
	ip netns exec "$(net_name "$1")" iptables --wait "$2" INPUT -p tcp --dport 7420 -j "$3"
}
advises() { # N PATTERN
	said=$(ctl "$1" health)
	grep -q "$2" <<<"$said" && ! grep -qE 'start (raftfs|the)|replace|recover' <<<"$said"
}
must_advise() { wait_for advises "$@" || fail "n$1 says: $said"; }
both_ends_name_the_port() { # OPEN CLOSED
	must_advise "$1" "^WARNING: n$2 .* is heard.*: open TCP port 7420 in the firewall of n$2"
	must_advise "$2" '^CRITICAL: .*: open TCP port 7420 in the firewall of this machine'
}

CLUSTER_NET=netns
cluster_begin 3
filter 3 -A REJECT || skip "needs iptables"

note "a founder rejects calls"
for n in 1 2 3; do node_launch "$n"; done
both_ends_name_the_port 1 3
must node_stop 3
must filter 3 -D REJECT

note "a founder has other peers"
PEERS=n1=${ADDR[1]},n3=${ADDR[3]} node_launch 3
must_advise 1 '^CRITICAL: .*: give all nodes the same --peers'
must node_stop 3
node_start 3
must wait_for cluster_is_one

note "a member drops calls"
must node_stop 1
must filter 1 -A DROP
node_launch 1
both_ends_name_the_port 2 1
must filter 1 -D DROP
must_advise 1 '^OK'
