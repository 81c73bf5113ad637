#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# alone
# takeover_pause.sh - a script on each node holds locks, and writes and reads
# every 50 ms (takeover_pause.py). Meanwhile the cluster gets a rolling upgrade
# from the last release by restarts, three under the live mounts, and ten
# SIGKILLs of a random daemon. No call fails, no lock is lost, no line is lost or
# written twice, and no script pauses for 1.5 s. SEED=N chooses the same daemons.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/puppet.sh

PAUSE_MS_MAX=$((1500 * SLOW))
longest_ms=0

script_start() { # N
	puppet_python "script$1" "$1" tests/cluster/takeover/takeover_pause.py "${MNT[$1]}" "n$1" \
		"$CLUSTER_DIR"
	script_does advance "$1"
}
script_stop() { # N
	script_does finish "$1"
	puppet_kill "script$1"
}
script_does() { # COMMAND N...: sets $pauses
	local n
	pauses=''
	for n in "${@:2}"; do tell "script$n" "$1"; done
	for n in "${@:2}"; do
		answers "script$n" '[0-9]+'
		pauses+=" n$n=$ANSWER"
		[ "$ANSWER" -le "$longest_ms" ] || longest_ms=$ANSWER
	done
}

locks_hold() { # N: those of its script exclude another node
	local kind
	for kind in flock posix ofd; do
		puppet rival $(($1 % 3 + 1)) "n$1.$kind"
		gets rival EAGAIN try "$kind" ex
		puppet_kill rival
	done
}

replace_old() { # N
	script_stop "$1"
	must node_stop "$1"
	! node_is_mounted "$1" || fail "the old program has left its mount"
	node_start "$1"
	must wait_for cluster_is_one
	script_start "$1"
}
crash() { # N
	daemon_kill9 "$1"
	daemon_returns "$1"
}
disturb() { # HOW N
	local role n
	role=$(status_of "$2" role)
	"$1" "$2"
	must wait_for cluster_is_one
	script_does advance 1 2 3
	note "$1 of the $role n$2; pauses in ms:$pauses"
	for n in 1 2 3; do locks_hold "$n"; done
}

# Prints the lines that are more often in the first file than in the second.
surplus() { comm -23 <(in_time sort "$1") <(in_time sort "$2") | grep .; }

old=$(tests/lib/sh/released.sh) || { rc=$?; echo "$old"; exit "$rc"; }
note "SEED=${SEED:=$RANDOM}"
RANDOM=$SEED
guard_begin 3
RAFTFS=$old/raftfs NODE_OPTIONS=${NODE_OPTIONS% --supervise} cluster_start
for i in 1 2 3; do script_start "$i"; done

for i in 1 2 3; do disturb replace_old "$i"; done
for i in 1 2 3 1 2 3 1 2 3; do disturb daemon_upgrade "$i"; done
for _ in {1..10}; do disturb crash $((RANDOM % 3 + 1)); done

for i in 1 2 3; do script_stop "$i"; done
! surplus "$CLUSTER_DIR/returned" "${MNT[1]}/log" || fail "these lines are lost"
! surplus "${MNT[1]}/log" "$CLUSTER_DIR/begun" || fail "these lines are doubled or torn"
trees_are_equal || fail "the trees differ"
echo "$(wc -l <"$CLUSTER_DIR/returned") rounds; the longest pause was $longest_ms ms"
[ "$longest_ms" -lt "$PAUSE_MS_MAX" ] || fail "that is not under $PAUSE_MS_MAX ms"
