#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# invitations.sh - an encrypted cluster lets in only the node with the right
# invitation, once and in time, and tells the others why not. A removed member
# is out, and one that was away while all others changed finds its way back.
set -u
cd "$(dirname "$0")/../../.." || exit 1
CLUSTER_NET=netns
. tests/lib/sh/cluster.sh
. tests/lib/sh/encrypted.sh

encrypted_begin 5 1
is_refused 1 "raftfsctl secret; use --insecure only if"
node_start 1 --secret "$SECRET"
await_status 1 encrypted yes

note "without an invitation, with or without the founders' secret"
invite 1 2
first=${JOIN[2]}
JOIN[2]=${ADDR[1]}
is_refused 2 "is encrypted, so this node needs an invitation" --insecure
is_refused 2 "n2 has no valid invitation" --secret "$SECRET"

note "with the invitation of another cluster"
PEERS=n5=${ADDR[5]} node_start 5 --secret "$SECRET"
invite 5 2
JOIN[2]=${JOIN[2]%@*}@${ADDR[1]}
is_refused 2 "n2 has no valid invitation"
must node_stop 5

note "with the data directory of another cluster"
invite 1 5
is_refused 5 "give another --data to join"
must ctl 1 member remove n5
is_refused 5 "give another --data to join"
rm -r "${DATA[5]}"

note "an hour later; the founder needs its secret no more"
must node_stop 1
build_preload wrongclock "$CLUSTER_DIR/clock.so"
WRONGCLOCK=3601 LD_PRELOAD=$CLUSTER_DIR/clock.so \
	ASAN_OPTIONS=${ASAN_OPTIONS:-}:verify_asan_link_order=0 node_start 1
JOIN[2]=$first
is_refused 2 "the invitation of n2 has expired"
must health_says 1 'WARNING: n2 has not joined, and its invitation has expired'
must has_metric 1 'unfinished{change="joining"} 1'
must node_stop 1
node_start 1 --secret "$CLUSTER_DIR/deleted"

note "a renewed invitation replaces the old one, and works once"
invite 1 2
is_refused 2 "n2 has no valid invitation" --join "$first"
must test ! -e "${DATA[2]}/key"
in_time cat "${MNT[1]}"/.raftfs/{status,status.json,health} >"$CLUSTER_DIR/status.log"
node_start 2
await_members 1 "n1=voter n2=voter"
ctl 1 member list | grep -q "^n2 ${ADDR[2]} " || fail "n2 has another address"
JOIN[3]=${JOIN[2]}
is_refused 3 "the invitation was used already" --id n2

note "a follower invites, and the newcomer chooses its port"
must ctl 1 transfer n1
invite 2 3
node_start 3 --listen 0.0.0.0:7421
await_members 3 "n1=voter n2=voter n3=voter"
ctl 1 member list | grep -q "^n3 10.77.0.3:7421 " || fail "n3 has another address"

note "n3 is away while all others change; n4, which it never knew, lets n5 in"
must node_stop 3
invite 1 4 "${ADDR[4]}"
node_start 4
await_members 4 "n1=voter n2=voter n3=voter n4=voter"
must ctl 1 transfer n4
invite 4 5
node_start 5
await_members 4 "n1=voter n2=voter n3=voter n4=voter n5=voter"
must ctl 4 member remove n1
node_ends 1 "node n1 was removed from cluster"
must ctl 4 transfer n2
must ctl 5 member remove n2
node_ends 2 "node n2 was removed from cluster"
must wait_for ctl 5 transfer n5
node_start 3
replicates 3 4
await_members 3 "n3=voter n4=voter n5=voter"

note "neither its key nor its old invitation lets a removed member back in"
is_refused 2 "node n2 was removed from cluster"
used=${JOIN[2]}
invite 4 2 --learner
is_refused 2 "n2 has no valid invitation" --join "$used"
node_start 2
await_members 2 "n2=learner n3=voter n4=voter n5=voter"

note "a follower drops the links of a removed member that does not end by itself"
n=$(follower 2)
[ "$(leader_by "$n")" != "$n" ] || n=4
connections() { # of that follower with n2; false if there are none
	in_net "$n" ss -Htn state established dst 10.77.0.2 | awk '{ print $3, $4 }' | grep .
}
# A connection in its handshake is no link yet, and stays. With n2 frozen, none becomes one.
# A link has two connections. n3 may have a third, because its invitation names the address of n2.
is_frozen_and_linked() {
	node_freeze 2
	[ "$(connections | tee "$CLUSTER_DIR/connections" | wc -l)" = 2 ] &&
		ctl "$n" member list | grep -q '^n2 .* connected' && return
	node_thaw 2
	return 1
}
replicates 2 "$n"
must wait_for is_frozen_and_linked
must ctl "$n" member remove n2
replicates "$n" 5
! connections | grep -xFf "$CLUSTER_DIR/connections" || fail "n$n keeps these connections"

! grep -F -f "$SECRET" -f "$CLUSTER_DIR/invitations" "$CLUSTER_DIR"/*.log ||
	fail "a secret is in a log or in the status"
must test "$(stat -c %a "$SECRET" "${DATA[4]}"{,/key,/identity} | xargs)" = "600 700 600 600"
