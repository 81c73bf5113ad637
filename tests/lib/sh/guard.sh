# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced, after cluster.sh - nodes whose daemon runs below a guard.
#
#   guard_begin 3         in the place of cluster_begin; all nodes get --supervise
#   daemon_kill9 1        kills the daemon of n1, and leaves its guard alone
#   daemon_returns 1      waits until the next daemon serves
#   daemon_upgrade 1      installs the program anew and runs raftfsctl upgrade
#
# ${PID[N]} is the guard, so node_stop ends both processes. $RAFTFS is a copy in
# the directory $PROGRAMS, which a test may replace or remove. Whatever runs from
# that directory is killed at the end of the test.

guard_begin() { # COUNT
	cluster_begin "$1"
	PROGRAMS=$CLUSTER_DIR/programs BUILT=$RAFTFS
	RAFTFS=$PROGRAMS/raftfs
	NODE_OPTIONS+=" --supervise"
	cluster_state "processes $PROGRAMS/"
	program_install "$RAFTFS"
}

# Puts a new file in the place of the old one, as a package manager does.
program_install() { # PATH [SOURCE]
	must install -D "${2:-$BUILT}" "$1.new"
	must mv "$1.new" "$1"
}

# pgrep reads the memory of all processes, so it hangs while one waits in mmap(2) on a hard mount.
daemon_of() { # N: the oldest such child of its guard
	local child
	for child in $(cat "/proc/${PID[$1]}/task/${PID[$1]}/children" 2>/dev/null); do
		grep -qsx raftfs "/proc/$child/comm" && echo "$child" && return
	done
	return 1
}
daemon_runs() { [ "/proc/$(daemon_of "$1")/exe" -ef "$2" ]; } # N PROGRAM
is_dead() { ! grep -qs '^State:.[^Z]' "/proc/$1/status"; } # PID: a zombie is, too

daemon_kill9() { # N: sets $KILLED to its process ID
	KILLED=$(daemon_of "$1") || fail "the guard of n$1 has no daemon"
	must kill -KILL "$KILLED"
	wait_for is_dead "$KILLED" || fail "the daemon of n$1 survived SIGKILL"
}
daemon_is_new() { # N: the next daemon exists, but it may not serve yet
	local pid
	! node_is_gone "$1" || fail "the guard of n$1 has ended"
	pid=$(daemon_of "$1") && [ "$pid" != "$KILLED" ]
}
daemon_returns() { # N
	wait_for daemon_is_new "$1" || fail "the guard of n$1 starts no daemon"
	wait_for node_is_up "$1" || fail "the next daemon of n$1 does not serve"
}

daemon_upgrade() { # N [PROGRAM]
	local before program=${2:-$RAFTFS}
	before=$(daemon_of "$1") || fail "the guard of n$1 has no daemon"
	program_install "$program"
	must ctl "$1" upgrade "${@:2}"
	[ "$(daemon_of "$1")" = "$before" ] || fail "the daemon of n$1 is another process"
	daemon_runs "$1" "$program" || fail "n$1 does not run the new $program"
}

# Calls time out for as long as a successor seems to be starting.
has_lost_the_mount() { # PUPPET
	gets "$1" 'ETIMEDOUT|ENOTCONN|ECONNABORTED' write lost
	[ "$ANSWER" != ETIMEDOUT ]
}
