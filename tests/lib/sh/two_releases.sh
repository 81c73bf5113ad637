# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced, after cluster.sh and guard.sh - three nodes that change between the last
# release and the current program under their live mounts.
#
#   launch 1 "$old/raftfs"    installs the program for n1 alone, and starts it
#   upgrade 1                 installs the current program, and n1 changes to it
#   goes_back 1 TEXT          n1 changes to the release, unless that refuses
#   raise_level 1             afterwards the release must refuse to take n1 back
#   restore_at_level 1 6      n1 alone runs the release, and holds that earlier level
#
# $old is the directory of the release (released.sh), and $OLD_LEVEL its newest level.

old=$(tests/lib/sh/released.sh) || { rc=$?; echo "$old"; exit "$rc"; }
OLD_LEVEL=$(grep -oP 'LEVEL_NEWEST = \K\d+' -rh --include=level.h "$old/source/raft")

path_of() { echo "$PROGRAMS/n$1/raftfs"; } # N
launch() { # N PROGRAM [OPTION...]
	program_install "$(path_of "$1")" "$2"
	RAFTFS=$(path_of "$1") node_launch "$1" "${@:3}"
}
restart() { # N PROGRAM [OPTION...]
	must node_stop "$1"
	launch "$@"
	must wait_for node_is_up "$1"
	must wait_for cluster_is_one
}
runs() { cmp -s "/proc/$(daemon_of "$1")/exe" "$2"; } # N PROGRAM
guard_is_old() { cmp -s "/proc/${PID[$1]}/exe" "$old/raftfs"; } # N
upgrade() { RAFTFS=$(path_of "$1") daemon_upgrade "$1"; } # N
all_are_at() { # LEVEL
	local n
	for n in 1 2 3; do
		[[ $(status_of "$n" level) =~ ^$1( |$) ]] || return 1
	done
}
lead() { must wait_for ctl "$1" transfer "n$1"; } # N

# The tree is that of the level's backup in tests/released/.
restore_at_level() { # N LEVEL [OPTION...]
	local name=backup-$2
	[ "$2" != 1 ] || name=backup
	gunzip <"tests/released/$name.gz" >"$CLUSTER_DIR/backup" || fail "no $name"
	# shellcheck disable=SC2034 # for node_launch
	PEERS=n$1=${ADDR[$1]}
	launch "$1" "$old/raftfs" --restore "$CLUSTER_DIR/backup" "${@:3}"
	await_serving "$1"
	must ctl "$1" level hold
	must test "$(status_of "$1" level)" = "$2 (held)"
}

# Returns false if the release refuses in one line with this text. Nothing may
# have changed then.
goes_back() { # N TEXT
	local said rc=0 before
	before=$(daemon_of "$1")
	program_install "$PROGRAMS/back/raftfs" "$old/raftfs"
	said=$(ctl "$1" upgrade "$PROGRAMS/back/raftfs" 2>&1) || rc=$?
	echo "$said"
	[ "$(daemon_of "$1")" = "$before" ] || fail "the daemon of n$1 is another process"
	if [ "$rc" = 0 ]; then
		must runs "$1" "$old/raftfs"
		return
	fi
	[[ $rc == 1 && $said == *"$2"* && $said != *$'\n'* ]] ||
		fail "exit code $rc, and not one line with '$2'"
	must runs "$1" "$BUILT"
	return 1
}

raise_level() { # N
	local newest refusal="does not know the cluster's level"
	newest=$(grep -oP 'LEVEL_NEWEST = \K\d+' raft/configuration/level.h)
	must all_are_at "$OLD_LEVEL"
	must ctl 1 level now
	must wait_for all_are_at "$newest"
	! goes_back "$1" "$refusal" || fail "n$1 went back"
}
