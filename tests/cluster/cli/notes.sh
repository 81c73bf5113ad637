#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# notes.sh - the notes of `raftfsctl health`. Leader, followers and learners say how
# many failures the cluster tolerates, also of a voter that only the leader knows to
# be of no use. Files below the mount point are noted for as long as they are there,
# also after a takeover and with a holder, and without their names. Hidden callers are
# noted and logged with the remedy that fits the cause.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/cases.sh

line_is() { # N PATTERN: and the exit code is 0
	LINE=$(ctl "$1" health) && [[ $LINE =~ ^OK:\ .*$2$ ]]
}
notes() { # PATTERN N...
	local i
	for i in "${@:2}"; do
		wait_for line_is "$i" "$1" || fail "n$i does not note '$1': $LINE"
	done
}
has_in_json() { # N ABOUT WHAT
	ctl "$1" health --json | grep -qF "{\"about\": \"$2\", \"what\": \"$3\"}"
}
has_noted_callers() { # N REMEDY
	ctl "$1" health --json | grep -F '"about": "callers"' | grep -qF "$2"
}

guard_begin 4
PEERS=${PEERS%,n4=*}
must touch "${MNT[1]}/secret-name"
must mkdir "${DATA[3]}" "$CLUSTER_DIR/below"
cluster_state "mount ${DATA[3]}"
must mount -t tmpfs -o size=300m,mode=700 disk "${DATA[3]}"
for i in 1 2 3; do node_launch "$i"; done
wait_for cluster_is_one || fail "they did not become one cluster"
must ctl 1 member add n4 "${ADDR[4]}" --learner
JOIN[4]=${ADDR[1]}
node_start 4
make_leader 1

note 'Three voters and a learner'
notes '; tolerates 1 failure' 2 3 4
must has_metric 4 'tolerated_failures 1'

note 'Hidden files'
hidden='hidden below the mount point: bind-mount its parent directory elsewhere to get there'
notes "; 1 local file is $hidden" 1
must grep -qF "1 local file is $hidden" "${MNT[1]}/.raftfs/health"
[[ $(ctl 1 health --json) != *@(secret-name|$CLUSTER_DIR)* ]] || fail "it names a path"
cluster_state "mount $CLUSTER_DIR/below"
must mount --bind "$CLUSTER_DIR" "$CLUSTER_DIR/below"
must mkdir "$CLUSTER_DIR/below/n1/later"
daemon_kill9 1
daemon_returns 1
notes "; 2 local files are $hidden" 1
must rm -r "$CLUSTER_DIR/below/n1/"{secret-name,later}
must umount "$CLUSTER_DIR/below"
notes '; tolerates 1 failure' 1

note 'A voter without free space'
make_leader 1
cat /dev/zero >"${DATA[3]}/filler" 2>/dev/null
notes '; tolerates 0 failures \(not ready: n3\)' 1 2 4
must has_metric 2 'tolerated_failures 0'
must rm "${DATA[3]}/filler"
notes '; tolerates 1 failure' 1 2 3 4

note 'A voter that is down'
must node_stop 2
for i in 1 3 4; do
	wait_for has_in_json "$i" tolerance 'tolerates 0 failures (not ready: n2)' ||
		fail "n$i: $(ctl "$i" health --json)"
done

note 'A mount point that is a mount itself, so that nobody can look below'
cluster_state "mount ${MNT[2]}"
must mount -t tmpfs below "${MNT[2]}"
must touch "${MNT[2]}/"{a,b,c}
node_start 2
notes "; 3 local files were $hidden" 2
daemon_upgrade 2
notes "; 3 local files were $hidden" 2

note 'A holder has mounted'
must node_stop 4
must touch "${MNT[4]}/early"
node_start 4 --keep-mount --holder "$CLUSTER_DIR/holder"
notes "; 1 local file is $hidden" 4
must node_stop 4
node_start 4 --keep-mount --holder "$CLUSTER_DIR/holder"
notes "; 1 local file is $hidden" 4
must umount "${MNT[4]}"

note 'A daemon that lacks a capability'
must node_stop 3
RAFTFS=without_ptrace node_start 3
await_serving 3
must in_time dd if=/dev/zero of="${MNT[3]}/file" count=1 status=none
must has_noted_callers 3 'give raftfs CAP_SYS_PTRACE'
must has_logged 3 'give raftfs CAP_SYS_PTRACE'

note 'A daemon in a PID namespace of its own'
must node_stop 1
RAFTFS=in_pid_namespace NODE_OPTIONS=${NODE_OPTIONS/--supervise/} node_start 1
await_serving 1
must has_noted_callers 1 '(pid: host)'
must in_time dd if=/dev/zero of="${MNT[1]}/other" count=1 status=none
must has_logged 1 '(pid: host)'
! has_logged 1 CAP_SYS_PTRACE || fail "the log advises a capability that does not help"
