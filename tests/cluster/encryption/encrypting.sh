#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# encrypting.sh - a cluster that runs with --insecure changes to encryption node
# by node, and no write fails meanwhile. Afterwards a file's content is not on
# the network, and no option or repair leads back.
set -u
cd "$(dirname "$0")/../../.." || exit 1
CLUSTER_NET=netns
. tests/lib/sh/cluster.sh
. tests/lib/sh/encrypted.sh

restart() { # N [OPTION...]
	must node_stop "$1"
	node_start "$@"
	wait_for cluster_is_one || fail "no cluster after the restart of n$1"
}
# Prints whether n2's network card saw the text that n2 wrote to a file.
on_network() {
	in_net 2 tests/cluster/encryption/network_user.py watch 'a text to look for' \
		"$RAFTFSCTL" --data "${DATA[2]}" set /text 'a text to look for'
}
writer() {
	local count=0
	until [ -e "$CLUSTER_DIR/over" ]; do
		count=$((count + 1))
		echo "$count" >>"${MNT[1]}/lines" || exit 1
		sleep 0.02
	done
	seq "$count" | cmp - "${MNT[3]}/lines"
}

encrypted_begin 3 3
NODE_OPTIONS=--timeout=$DEADLINE
cluster_start --insecure
must test "$(on_network)" = visible

note "the first node gets the secret"
must node_stop 1
is_refused 1 "keep --insecure beside --secret" --secret "$SECRET"
node_start 1 --insecure --secret "$SECRET"
await_status 1 encrypted "no, waiting for n2 (no --secret), n3 (no --secret)"
ctl 1 invite n4 2>&1 | grep -q 'in no encrypted cluster' || fail "n4 is invited"
writer &
writing=$!
cluster_state "pid $writing $0"

note "a wrong secret holds the change up, and nothing else"
must "$RAFTFSCTL" secret >"$CLUSTER_DIR/other"
restart 2 --insecure --secret "$SECRET"
restart 3 --insecure --secret "$CLUSTER_DIR/other"
await_status 1 encrypted "no, waiting for n3 (another secret)"
must wait_for health_says 1 'WARNING: the traffic is not encrypted yet.*n3 (another secret)'
must has_metric 1 'health{check="encrypt"} 1'
must has_metric 1 'unfinished{change="encryption"} 1'
must wait_for grep -q 'not encrypted yet: waiting for n3 (another secret)' "${LOG[1]}"

note "a node that loses its data meanwhile is replaced, if it has --insecure"
must node_stop 2
rm -r "${DATA[2]}"
must wait_for ctl 1 member replace n2 n2 "${ADDR[2]}" >/dev/null
node_start 2 --secret "$SECRET" --timeout=0.2
await_status 2 quorum "its cluster is not encrypted yet"
must node_stop 2
node_launch 2 --insecure --secret "$SECRET"
await_members 1 "n1=voter n2=voter n3=voter"
await_status 2 encrypted "no, waiting for n3 (another secret)"

note "the last node gets it as a credential of systemd"
must chmod 440 "$SECRET"
CREDENTIALS_DIRECTORY=$CLUSTER_DIR restart 3 --insecure
for n in 1 2 3; do
	await_status "$n" encrypted yes
	must has_metric "$n" 'health{check="encrypt"} 0'
	must has_metric "$n" 'encrypted 1'
done
restart 2 --insecure
must test "$(on_network)" = hidden
touch "$CLUSTER_DIR/over"
wait "$writing" || fail "a write has failed or is lost"

note "a node without its log keeps the pins"
must node_stop 3
rm -r "${DATA[3]}/log"
node_cut 3
node_start 3 --insecure --timeout=0.2
must status_has 3 encrypted yes
node_heal 3
replicates 1 3
