#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# health.sh - `raftfsctl health` reports what is wrong, and its exit code says
# how serious that is. This also works without a quorum, and when no daemon runs.
# health_time.sh has the daemon that hangs.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/monitoring.sh

health_is() { # CODE PATTERN ARGUMENT...
	local code=$1 pattern=$2 got
	shift 2
	in_time "$RAFTFSCTL" "$@" >"$CLUSTER_DIR/health" 2>"$CLUSTER_DIR/err" </dev/null
	got=$?
	[ "$got" = "$code" ] && grep -qE -- "$pattern" "$CLUSTER_DIR/health"
}
must_be() { # N CODE PATTERN: the same for node N, after a while
	local data=$1
	shift
	wait_for health_is "$@" --data "${DATA[data]}" health ||
		fail "n$data: not $1 $2: $(cat "$CLUSTER_DIR/health" "$CLUSTER_DIR/err")"
	note "$(head -n 1 "$CLUSTER_DIR/health")"
}

cluster_begin 3
cluster_start
ok_end='(; verified: .*)?; tolerates 1 failure$'
for i in 1 2 3; do
	must_be "$i" 0 "^OK: n$i (leads|follows n[123]); members: 3, all there$ok_end"
	[ "$(wc -l <"$CLUSTER_DIR/health")" = 1 ] || fail "more than one line"
done
[ "$(in_time cat "${MNT[1]}/.raftfs/health")" = \
	"$("$RAFTFSCTL" --data "${DATA[1]}" health)" ] || fail "not so in .raftfs"

make_leader 1 # the loss of a leader is critical until the election
node_kill9 3
must_be 1 1 '^WARNING: n3 \(voter, .*\) does not answer \(last heard [0-9]+ s ago\): start'
health_is 1 '"exit_code": 1' "${MNT[1]}" health --json ||
	fail "as JSON: $(cat "$CLUSTER_DIR/health")"

note "a new leader does not know the lag of a dead member"
make_leader 2
on_terminal "$RAFTFSCTL" --data "${DATA[2]}" health
shows '^n3 .*no link[^ ]* +[^ ]* +- '
replies 0 '' metric 2 'member_lag_entries{member="n3"}'
make_leader 1

node_freeze 2
must_be 1 2 '^CRITICAL: writes fail: no quorum'
node_thaw 2

must_be 3 2 '^CRITICAL: no daemon answers at .*: start raftfs'
health_is 2 '^CRITICAL: /no/where: not a raftfs mount' /no/where health ||
	fail "of no mount: $(cat "$CLUSTER_DIR/health")"
"$RAFTFSCTL" --data "${MNT[1]}" health 2>"$CLUSTER_DIR/err"
[ $? = 3 ] || fail "a mount is no data directory"
grep -q "raftfsctl MOUNTPOINT health" "$CLUSTER_DIR/err" ||
	fail "of a mount as data directory: $(cat "$CLUSTER_DIR/err")"
"$RAFTFSCTL" health --jsn 2>/dev/null
[ $? = 3 ] || fail "a wrong option is no failure of raftfs"
node_start 3
must_be 1 0 '^OK'
must mkdir "${MNT[1]}/directory"
(cd "${MNT[1]}" && health_is 3 '^UNKNOWN: directory: inside a raftfs mount' directory health) ||
	fail "of a directory in the mount: $(cat "$CLUSTER_DIR/health")"

note "a daemon in the background outlives its guard"
must node_stop 3
cluster_state "processes ${DATA[3]}"
must "$RAFTFS" --insecure --id n3 --data "${DATA[3]}" "${MNT[3]}"
must_be 3 0 '^OK'
PID[3]=$(pgrep --oldest --full -- "--data ${DATA[3]} ")
guard=$(($(ps -o ppid= "${PID[3]}")))
must grep -qx raftfs-guard "/proc/$guard/comm"
must kill -KILL "$guard"
must_be 3 1 '^WARNING: the guard has ended'
must grep -qxF 'raftfs_health{check="guard"} 1' <(ctl 3 metrics)
