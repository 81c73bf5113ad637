#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# other_releases.sh - raftfsctl of each release works with the new daemon, and the
# new raftfsctl with the daemon of each release: the exit codes and the output are
# those that the release has by itself. The short half has the first and the last
# release. In the long half, commands also say that 0.2.0, 0.3.0 and their levels are
# too old.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
export LC_ALL=C

# The numbers in the output are times, indexes and versions, which vary.
try() { # ARGUMENT...
	ctl 1 "$@" >"$CLUSTER_DIR/out" 2>"$CLUSTER_DIR/err" </dev/null
	echo "exit code $?: ${*//@*/@VERSION}"
	tr -d '\0' <"$CLUSTER_DIR/out" | sed -E 's/ *[0-9]+/N/g'
}

first_commands() {
	try set /a -5
	try get /a
	try ls / -0
	try rm /a
	try get /a
	try member promote n9
	try member remove n1
	try transfer n9
	try snapshot save "$CLUSTER_DIR/backup" | head -n 1
}

later_commands() {
	local version
	try level hold
	try limits --bytes=1G --inodes 1k --json
	try limits
	try apply "$CLUSTER_DIR/local" /dir
	version=$(ctl 1 history /dir/f | awk 'END { print $1 }')
	try apply "$CLUSTER_DIR/local" /dir
	try show "/dir/f@$version"
	try restore "/dir@$version"
	try history /dir/f | head -n 2
	try log /dir --count 1
	try forget /dir/f | head -n 1
	try locks --json
	try invite n2 --learner
	try trace --seconds 1 | head -n 2
}

# These commands take a path on the mount, and no --data.
succeeds() { must in_time env -C "${MNT[1]}" "$RAFTFSCTL" "$@" </dev/null; }

commands_of_level_5() {
	try mkdir /d
	try set --if-absent /d/f 1
	try set --if-absent /d/f 2
	try set --if-version 1 /d/f 3
	try rm --if-version 1 /d/f
	try get --default none /d/g
	try stat /d/f
	succeeds run d/lock -- echo ran
	succeeds run --cooldown 1h d/lock -- echo ran again
	succeeds register d/service here -- cat d/service
	succeeds update --print d/f -- tr 1 2
}

commands_of_level_6() {
	try mkdir /q
	try limits /q --bytes 1M --inodes 2
	try limits /q --json
	try limits /d --bytes 1M
}

commands_of_level_7() {
	try apply --dry-run "$CLUSTER_DIR/local" /d
	try apply --yes "$CLUSTER_DIR/local" /dir
	try member ls | head -n 2
	try member list --json | head -n 4
}

session() { # RELEASE DAEMON CLIENT
	local RAFTFS=$2 RAFTFSCTL=$3
	cluster_start
	first_commands
	[ "$1" = 0.1.0 ] || later_commands
	[[ $1 == 0.[12].0 ]] || commands_of_level_5
	[[ $1 == 0.[123].0 ]] || commands_of_level_6
	[[ $1 == 0.[1-4].0 ]] || commands_of_level_7
	try member add n2 "${ADDR[1]%:*}:7421" --learner | head -n 1
	members_of 1
	must node_stop 1
	rm -rf "${DATA[1]}" "$CLUSTER_DIR/backup"
}

cluster_begin 1
must mkdir "$CLUSTER_DIR/local"
echo one >"$CLUSTER_DIR/local/f"
for release in 0.1.0 ${LONG:+0.2.0 0.3.0 0.4.0 0.5.0} 0.6.0; do
	old=$(tests/lib/sh/released.sh "$release") || { rc=$?; echo "$old"; exit "$rc"; }
	session "$release" "$old/raftfs" "$old/raftfsctl" >"$CLUSTER_DIR/alone"
	grep -q 'n2=' "$CLUSTER_DIR/alone" || fail "$release: $(cat "$CLUSTER_DIR/alone")"
	session "$release" "$RAFTFS" "$old/raftfsctl" >"$CLUSTER_DIR/old-client"
	must diff "$CLUSTER_DIR/alone" "$CLUSTER_DIR/old-client"
	session "$release" "$old/raftfs" "$RAFTFSCTL" >"$CLUSTER_DIR/new-client"
	must diff "$CLUSTER_DIR/alone" "$CLUSTER_DIR/new-client"
	note "$release: $(grep -c '^exit code 0' "$CLUSTER_DIR/alone") commands succeed alike"
done

[ -n "${LONG:-}" ] || exit 0
old=$(tests/lib/sh/released.sh 0.3.0) || { rc=$?; echo "$old"; exit "$rc"; }

note "an old daemon and an old level take no limit of a directory for one of the tree"
refuses_directory_limit() {
	local output
	output=$(ctl 1 limits /d --bytes 5M 2>&1)
	[[ $? = 1 && $output = *"raftfs 0.4.0"* ]] || fail "limits /d: $output"
	must grep -q '^bytes: 8 GiB' <(ctl 1 limits)
	must node_stop 1
}
RAFTFS=$old/raftfs cluster_start
must ctl 1 level hold >/dev/null
must ctl 1 mkdir /d
refuses_directory_limit
cluster_start
refuses_directory_limit
rm -rf "${DATA[1]}"

old=$(tests/lib/sh/released.sh 0.2.0) || { rc=$?; echo "$old"; exit "$rc"; }

note "forget --wait and verify say which release they need"
refuses_wait() { # TEXT
	local output
	must ctl 1 set /f secret
	output=$(ctl 1 forget --wait /f 2>&1)
	[[ $? = 1 && $output = *"$1"*"raftfs 0.3.0"* ]] || fail "forget --wait: $output"
	output=$(ctl 1 verify 2>&1)
	[[ $? = 1 && $output = *"raftfs 0.3.0"* ]] || fail "verify: $output"
}
RAFTFS=$old/raftfs cluster_start
must ctl 1 level hold >/dev/null
refuses_wait 'not erased'
must node_stop 1
cluster_start
refuses_wait 'nothing was forgotten'
ctl 1 forget /f 2>&1 | grep -q 'stay in the Raft logs' || fail "forget promises an erasure"

note "an old daemon and an old level make no conditional change without its condition"
needs_release() { # ARGUMENT...
	local output
	output=$(ctl 1 "$@" 2>&1)
	[[ $? = 1 && $output = *"raftfs 0.3.0"* && $output != *$'\n'* ]] || fail "$*: $output"
	must test "$(ctl 1 get /f)" = secret
}
refuses_conditions() {
	needs_release set --if-absent /f other
	needs_release set --if-version 1 /f other
	needs_release rm --if-version 1 /f
	needs_release stat /f
}
refuses_conditions
must node_stop 1
RAFTFS=$old/raftfs cluster_start
refuses_conditions
needs_release get --default x /g
needs_release mkdir /d
