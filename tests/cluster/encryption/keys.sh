#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# keys.sh - founders need the same secret. A node whose key is lost says what to
# do and can be replaced. A clone with the same key is refused. Recovery and
# restoration give encrypted clusters again, and a backup holds no key.
set -u
cd "$(dirname "$0")/../../.." || exit 1
CLUSTER_NET=netns
. tests/lib/sh/cluster.sh
. tests/lib/sh/encrypted.sh

three="n1=voter n2=voter n3=voter"
hex() { xxd -p | tr -d '\n'; }

encrypted_begin 4 3
must "$RAFTFSCTL" secret "$CLUSTER_DIR/other"
! "$RAFTFSCTL" secret "$SECRET" 2>/dev/null || fail "a secret is overwritten"

note "one founder has another secret, and one has none"
node_launch 1 --secret "$SECRET"
node_launch 2 --secret "$CLUSTER_DIR/other"
node_launch 3 --insecure
await_status 1 quorum "n2: it has another secret"
await_status 3 quorum "it requires encryption; start this node with --secret"
advises_secret() { # N
	ctl "$1" health >"$CLUSTER_DIR/health"
	[ "$(grep -c 'give all nodes the same --secret' "$CLUSTER_DIR/health")" = 3 ]
}
for n in 1 2 3; do
	wait_for advises_secret "$n" || fail "n$n advises: $(cat "$CLUSTER_DIR/health")"
done
for n in 2 3; do
	must node_stop "$n"
	node_launch "$n" --secret "$SECRET"
done
await_members 3 "$three"
replicates 1 3

note "a clone has the key, but the original runs"
must node_stop 3
must cp -a "${DATA[3]}" "${DATA[4]}"
node_start 3
for n in 1 2; do # so that both have a link to it
	must wait_for ctl 3 transfer "n$n"
	replicates 3 "$n"
done
node_launch 4 --id n3 --listen "${ADDR[4]}"
must wait_for grep -q 'node n3 runs already' "${LOG[4]}"
replicates 3 1
node_stop 4
rm -r "${DATA[4]}"

note "a key that is another node's, damaged or missing"
must node_stop 3
must cp "${DATA[2]}/key" "${DATA[3]}/key"
is_refused 3 "key is not the key of this node"
truncate -s 40 "${DATA[3]}/key"
is_refused 3 "key is damaged"
rm "${DATA[3]}/key"
is_refused 3 "key is missing; put it back, or empty the data directory" --insecure
rm -r "${DATA[3]}"
is_refused 3 "raftfsctl member replace n3" --secret "$SECRET"
invitation_for 3 ctl 1 member replace n3 n3 "${ADDR[3]}"
node_start 3
await_members 3 "$three"
replicates 3 1
must ctl 1 snapshot save "$CLUSTER_DIR/backup"
! hex <"$CLUSTER_DIR/backup" | grep -qF "$(tail -c 32 "${DATA[1]}/key" | hex)" ||
	fail "the backup holds the key"

note "a recovery replaces a lost key; a newcomer gets a snapshot"
for n in 3 2 1; do
	must node_stop "$n"
done
rm "${DATA[1]}/key"
must ctl 1 recover --yes
node_start 1
must status_has 1 encrypted yes
invite 1 4
node_start 4
await_members 4 "n1=voter n4=voter"
must test "$(status_of 4 snapshots-installed)" -ge 1

note "a restored cluster needs a secret; a reload changes it; after member add, it lets a node in"
rm -r "${DATA[2]}" "${DATA[3]}"
PEERS=n2=${ADDR[2]}
is_refused 2 "not encrypted" --restore "$CLUSTER_DIR/backup"
must cp -p "$SECRET" "$CLUSTER_DIR/changed"
node_start 2 --restore "$CLUSTER_DIR/backup" --secret "$CLUSTER_DIR/changed" --supervise
must cp "$CLUSTER_DIR/other" "$CLUSTER_DIR/changed"
must ctl 2 upgrade >/dev/null
must ctl 2 member add n3 "${ADDR[3]}" >/dev/null
JOIN[3]=${ADDR[2]}
is_refused 3 "no valid invitation" --secret "$SECRET"
must install -m 600 <(echo "\"$(<"$CLUSTER_DIR/other")\"") "$CLUSTER_DIR/quoted"
is_refused 3 "secret file with a member's, because even quotes count" --secret "$CLUSTER_DIR/quoted"
node_start 3 --secret "$CLUSTER_DIR/other"
await_members 3 "n2=voter n3=voter"
must has_value 3 "$(ctl 1 get /value)"
