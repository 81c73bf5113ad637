#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# top.sh - `raftfsctl top` shows the logs of all members on any node, and says why the
# leader has changed even if it is started afterwards.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/monitoring.sh

# On a busy machine, another election may come between the steps.
hands_over() {
	ctl 1 transfer n2 && ctl 1 transfer n1 &&
		top_has 3 'n2 hands over to n1: requested with raftfsctl$' \
			'n1 elected in term [0-9]+: leader n2 handed over$'
}

cluster_begin 3
chmod 755 "$CLUSTER_DIR"
cluster_start --reads strict

note "a transfer, seen from the third node"
wait_for hands_over || fail "no transfer in: $(cat "$CLUSTER_DIR/shown")"

note "logs, members and files, seen from a follower"
must ctl 1 set $'/odd\e[2J\n\x05\xc2\x9b\xff' value
must wait_for ctl 1 member add n4 "${ADDR[1]%:*}:1" --learner
await_top 3 '^n'{1,2,3}' +(leader|follower) +up +[0-9]+  \[#+ +\] +[0-9]+ +0$' \
	'n1 (created|wrote) /odd\\033\[2J\\012\\005\\302\\233\\377 \(index [0-9]+\)$' \
	'membership change: n4 is now invited$'
LC_ALL=C lacks '[^ -~]'
must wait_for ctl 1 member remove n4

note "another user sees no names"
must install "$RAFTFSCTL" "$CLUSTER_DIR/raftfsctl"
! as_nobody "$CLUSTER_DIR/raftfsctl" "${MNT[1]}" top &>"$CLUSTER_DIR/shown" || fail "top ran"
shows '^raftfsctl: .*([Pp]ermission|root)'
lacks /odd

note "the leader is killed"
old=$(the_leader) || exit 1
a=$((old % 3 + 1)) b=$(((old + 1) % 3 + 1))
node_kill9 "$old"
why="n[$a$b] elected in term [0-9]+: leader n$old went silent \(election timeout\)$"
await_top "$a" "$why" "lost contact with n$old: " "^n$old +voter +no link " 'n4 was removed$'
await_serving "$a"
must ctl "$a" set /missed value

note "it comes back, and learns why it was replaced"
node_start "$old" --reads strict
await_top "$old" "$why" "n$old caught up from log index [1-9][0-9]* to [0-9]+$"

note "the quorum is lost and regained"
node_kill9 "$old"
node_kill9 "$b"
await_top "$a" 'quorum lost: ' "n$a (created|wrote) /missed "
node_start "$b" --reads strict
await_top "$a" 'quorum regained after [0-9]+ s' "n$b is reachable again$"
