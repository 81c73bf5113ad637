#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# restored_alone.sh - a node is set back to a copy from the time when it was the
# only voter, but its cluster has three by now. It disturbs no other node. If it
# has led alone since, it ends and names the way out.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

put_back() { # n1, which is not running
	rm -rf "${DATA[1]}"
	must cp -a "$CLUSTER_DIR/image" "${DATA[1]}"
	: >"${LOG[1]}"
}
has_ended() { # n1 ends and names the reason
	wait_for node_is_gone 1 || fail "n1 goes on beside its cluster"
	grep -q 'put back from an image.*member replace n1$' "${LOG[1]}" ||
		fail "n1 does not say why it ended"
	PID[1]=''
}
others_serve() { # TEXT: n2 and n3 store it
	for n in 2 3; do
		! node_is_gone "$n" || fail "n$n has ended"
	done
	await_serving 2 3
	write "$1" || fail "n2 takes no writes"
	[ "$(in_time cat "${MNT[3]}"/later*)" = "$(seq 8)" ] || fail "n3 lacks files"
	[ "$(in_time cat "${MNT[3]}/key")" = "$1" ] || fail "n3 has an old key"
}
write() { in_time bash -c 'echo "$1" >"$2/key"' _ "$1" "${MNT[2]}"; }

cluster_begin 3
PEERS=n1=${ADDR[1]}
node_start 1
echo alone >"${MNT[1]}/alone"
must node_stop 1
must cp -a "${DATA[1]}" "$CLUSTER_DIR/image"
node_start 1
for n in 2 3; do
	ctl 1 member add "n$n" "${ADDR[n]}" >/dev/null || fail "n$n is not added"
	JOIN[n]=${ADDR[1]}
	node_start "$n"
done
wait_for members_are 1 "n1=voter n2=voter n3=voter" || fail "$(members_of 1)"
for i in 1 2 3 4 5 6 7 8; do
	echo "$i" >"${MNT[2]}/later$i" || fail "no later$i"
done

note "the others run: they call it soon"
node_kill9 1
umount -l "${MNT[1]}"
put_back
node_launch 1
# Either the others call n1 first, or n1 elects itself first.
is_whole() { [ "$(in_time cat "${MNT[1]}"/later* 2>/dev/null)" = "$(seq 8)" ]; }
ended_or_whole() { node_is_gone 1 || is_whole; }
wait_for ended_or_whole || fail "n1 serves an old tree"
if node_is_gone 1; then
	has_ended
else
	must node_stop 1
fi
others_serve first

note "the others are away, and it leads alone in term after term"
node_freeze 2
node_freeze 3
put_back
for i in 1 2 3 4 5; do
	node_start 1
	for ((j = 0; j < 20; j++)); do
		echo "$i" >"${MNT[1]}/split$j" || fail "n1 takes no writes"
	done
	must node_stop 1
done
node_launch 1
wait_for node_is_up 1 || fail "n1 did not start"
# This gives n1 a newer configuration than the others have.
ctl 1 member add n9 "${ADDR[1]%.*}.9:7420" >/dev/null || fail "n9 is not invited"
node_thaw 2
node_thaw 3
has_ended
others_serve second

note "it is replaced, as it said"
rm -rf "${DATA[1]}"
ctl 2 member replace n1 n1 "${ADDR[1]}" >/dev/null || fail "n1 is not replaced"
JOIN[1]=${ADDR[2]}
node_start 1
wait_for members_are 1 "n1=voter n2=voter n3=voter" || fail "$(members_of 1)"
trees_are_equal || fail "trees differ"
