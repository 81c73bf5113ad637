#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# alone
# quorum.sh - without a quorum nothing hangs: a write fails with the documented
# errno within the timeout, reads answer at once, and the status names the
# reason. When the quorum is back, everything works without a restart. With
# --reads=strict reads fail, too, but df and stat of the mount still work.
#
# The promised times are --timeout in raftfs(8), 1 s for a read in raftfs(7), and
# 5 s for a change of members in raftfsctl-member(8).
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

TIMEOUT_MS=2000
export LC_ALL=C

# Runs a command that must end within MS milliseconds, and returns its
# exit code. Sets $said to its output. Only the command is timed, not
# the start of the shell around it. Not for use in $(...), where fail()
# would not end the test.
takes_at_most() { # MS WHAT COMMAND...
	local limit=$(($1 * SLOW)) what=$2 rc took=$CLUSTER_DIR/took
	shift 2
	rm -f "$took"
	in_time bash -c '
		took=$1 begun=${EPOCHREALTIME/[.,]/}
		shift
		"$@"
		rc=$?
		echo $(((${EPOCHREALTIME/[.,]/} - begun) / 1000)) >"$took"
		exit $rc' _ "$took" "$@" >"$CLUSTER_DIR/said" 2>&1
	rc=$?
	said=$(cat "$CLUSTER_DIR/said")
	[ -s "$took" ] || fail "$what does not end: $said"
	took=$(cat "$took")
	echo "$what: exit code $rc after $took ms"
	[ "$took" -le "$limit" ] || fail "$what took $took ms, limit $limit"
	return "$rc"
}

# Without a quorum a change fails with EROFS (it was certainly not proposed) or
# ETIMEDOUT (the outcome is unknown), and with no other errno.
refused() { # N WHAT COMMAND: the command finds the mount in $m
	m=${MNT[$1]} takes_at_most $((TIMEOUT_MS + 300)) "$2" eval "$3" &&
		fail "$2: succeeded without a quorum"
	grep -qE 'Read-only file system|Connection timed out' <<<"$said" ||
		fail "$2: not the documented errno: $said"
	echo "$said"
}

says_why() { # N: the status names the reason for the missing quorum
	takes_at_most 300 "n$1: status" cat "${MNT[$1]}/.raftfs/status" || fail "status"
	grep '^quorum: no (..*)' <<<"$said" ||
		fail "the status does not say why: $said"
}

answers_at_once() { # N
	local m=${MNT[$1]}
	# The first read may wait for a leader (1 s). Then the node knows that
	# it is cut off, and answers at once.
	takes_at_most 1500 "n$1: first cat" cat "$m/dir/key" || fail "first cat: $said"
	takes_at_most 300 "n$1: cat" cat "$m/dir/key" || fail "cat: $said"
	[ "$said" = value ] || fail "cat: $said"
	takes_at_most 300 "n$1: ls" ls "$m/dir" || fail "ls: $said"
	[ "$said" = key ] || fail "ls: $said"
	takes_at_most 300 "n$1: df" df "$m" || fail "df: $said"
	takes_at_most 300 "n$1: stat" stat "$m/dir/key" || fail "stat: $said"
	says_why "$1"
}

writes_refused() { # N
	refused "$1" "n$1: echo to a new file" 'echo x >"$m/new"'
	refused "$1" "n$1: overwrite" 'echo lost >"$m/victim"'
	refused "$1" "n$1: append" 'echo lost >>"$m/victim"'
	refused "$1" "n$1: mkdir" 'mkdir "$m/directory"'
	refused "$1" "n$1: mv" 'mv "$m/victim" "$m/other"'
	refused "$1" "n$1: rm" 'rm -f "$m/victim"'
	refused "$1" "n$1: chmod" 'chmod 600 "$m/victim"'
	refused "$1" "n$1: touch" 'touch "$m/victim"'
}

# Changes of members time out 5 s after the leader was lost, and from then on at
# once.
change_refused() { # MS N WORD...
	local ms=$1 n=$2
	shift 2
	takes_at_most "$ms" "$*" "$RAFTFSCTL" --data "${DATA[n]}" "$@" &&
		fail "$*: done without a quorum"
	grep -q 'no quorum: 1 of 3 voters heard' <<<"$said" || fail "$*: $said"
}
changes_refused() { # N
	change_refused 6000 "$1" member remove n1
	change_refused 1000 "$1" member remove n2
	change_refused 1000 "$1" member add n9 "${ADDR[1]%:*}:7429"
	change_refused 1000 "$1" transfer
	change_refused 1000 "$1" transfer n3
}

# Without a quorum, a strict read fails and never returns an old value.
unread() { # MS N WHAT COMMAND...
	local what=$3
	takes_at_most "$1" "n$2: $what" "${@:4}" &&
		fail "$what: a strict read succeeded without a quorum: $said"
	grep -q 'Connection timed out' <<<"$said" ||
		fail "$what: not the documented errno: $said"
	echo "$said"
}

strict_reads() { # N
	local m=${MNT[$1]} round
	for round in 1 2; do
		unread 1500 "$1" cat cat "$m/dir/key"
		unread 300 "$1" stat stat "$m/dir/key"
		unread 300 "$1" ls ls "$m"
		takes_at_most 300 "n$1: stat of the mount" stat "$m" ||
			fail "stat of the mount: $said"
		takes_at_most 300 "n$1: df" df "$m" || fail "df: $said"
		says_why "$1"
		grep -qx 'reads: strict (cut off: they fail)' <<<"$said" ||
			fail "round $round: $said"
	done
}

all_work() { # WHAT
	local i k
	wait_for cluster_is_one || fail "$1: no cluster when all are back"
	for ((i = 1; i <= NODES; i++)); do
		in_time bash -c 'echo "$1" >"$2"' _ "$1 $i" "${MNT[i]}/key.$i" ||
			fail "$1: n$i can not write"
	done
	for ((i = 1; i <= NODES; i++)); do
		for ((k = 1; k <= NODES; k++)); do
			[ "$(in_time cat "${MNT[k]}/key.$i")" = "$1 $i" ] ||
				fail "$1: n$k does not see what n$i wrote"
		done
		grep -q '^quorum: yes' "${MNT[i]}/.raftfs/status" ||
			fail "$1: n$i still without a quorum"
	done
	trees_are_equal || fail "$1: trees differ"
}

cluster_begin 3
NODE_OPTIONS="--timeout 2"
cluster_start
must in_time mkdir "${MNT[1]}/dir"
must in_time bash -c 'echo value >"$1/dir/key"; echo v >"$1/victim"' \
	_ "${MNT[1]}"

l=$(the_leader) || exit 1
note "two followers are killed: the leader n$l is alone"
for ((n = 1; n <= NODES; n++)); do
	[ "$n" = "$l" ] || node_kill9 "$n"
done
# The leader may propose the first write before it notices, so its outcome is
# unknown.
refused "$l" "the first write" 'echo x >"$m/first"'
answers_at_once "$l"
writes_refused "$l"
changes_refused "$l"
answers_at_once "$l"
for ((n = 1; n <= NODES; n++)); do
	[ "$n" = "$l" ] || node_launch "$n"
done
for ((n = 1; n <= NODES; n++)); do
	wait_for node_is_up "$n" || fail "n$n did not come back"
done
all_work "killed"
# A change that failed with EROFS must never take effect.
[ "$(in_time cat "${MNT[1]}/dir/key")" = value ] || fail "the key changed"

# One that timed out may have removed the file.
must in_time bash -c 'echo v >"$1/victim"' _ "${MNT[1]}"

l=$(the_leader) || exit 1
note "the leader n$l and a follower are stopped: a follower is alone"
for ((n = 1; n <= NODES; n++)); do
	[ "$n" = "$l" ] || alone=$n
done
for ((n = 1; n <= NODES; n++)); do
	[ "$n" = "$alone" ] || node_freeze "$n"
done
refused "$alone" "the first write" 'echo x >"$m/first"'
answers_at_once "$alone"
writes_refused "$alone"
for ((n = 1; n <= NODES; n++)); do
	[ "$n" = "$alone" ] || node_thaw "$n"
done
all_work "stopped"

alone=$(follower) || exit 1
note "n$alone reads strictly: the others are stopped"
node_stop "$alone"
node_start "$alone" --reads=strict
all_work "strict"
for ((n = 1; n <= NODES; n++)); do
	[ "$n" = "$alone" ] || node_freeze "$n"
done
strict_reads "$alone"
for ((n = 1; n <= NODES; n++)); do
	[ "$n" = "$alone" ] || node_thaw "$n"
done
all_work "strict again"
