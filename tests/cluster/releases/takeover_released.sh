#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# takeover_released.sh - the current program takes over live mounts of the last
# release, at `raftfsctl upgrade` or after a crash, and works under that release's
# guard. Programs keep all that the release's own takeover.py tests, and running
# watches miss nothing. Until the level rises a node can go back.
# The long half adds other roles, and upgrades under load.
set -u
cd "$(dirname "$0")/../../.." || exit 1
CALM_MS=3600000 # neither this timeout nor that of sessions may end a wait of the test
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/load.sh
. tests/lib/sh/puppet.sh
. tests/lib/sh/two_releases.sh

old_cases=$old/source/tests/cluster/takeover/takeover.py

# --- Watches ---------------------------------------------------------------------

WATCHES=(inotify watch-old watch-new events)
watch_start() { # NAME COMMAND...
	"${@:2}" >"$CLUSTER_DIR/$1" 2>>"$CLUSTER_DIR/watch.errors" </dev/null &
	watchers+=($!)
	cluster_state "pid $! $CLUSTER_DIR"
	disown $!
}
have_heard() { # NAME: all watches have
	local watch
	for watch in "${WATCHES[@]}"; do
		grep -qE "(^|/)$1\b" "$CLUSTER_DIR/$watch" || return 1
	done
}
is_heard_now() { mkfifo "$there/watched/probe$((++probes))" && have_heard 'probe[0-9]+'; }
watches_start() { # N
	watchers=() probes=0 announced=()
	watch_start inotify python3 -B tests/cluster/releases/takeover_released.py "$here/watched"
	watch_start watch-old "$old/raftfsctl" --data "${DATA[$1]}" watch "/$round/watched"
	watch_start watch-new "$RAFTFSCTL" --data "${DATA[$1]}" watch "/$round/watched"
	watch_start events cat "${MNT[$1]}/.raftfs/events"
	wait_for is_heard_now || fail "the watches do not begin"
}
announce() { # NAME: another node makes this file
	must in_time touch "$there/watched/$1"
	announced+=("$1")
}
watches_end() {
	local name watch pid count
	for name in "${announced[@]}"; do
		wait_for have_heard "$name" || fail "$name is missed by: $(cd "$CLUSTER_DIR" &&
			grep -L "$name" "${WATCHES[@]}" && cat watch.errors)"
		for watch in watch-old watch-new; do # inotify may repeat an event
			count=$(grep -c " create /$round/watched/$name$" "$CLUSTER_DIR/$watch")
			[ "$count" = 1 ] ||
				fail "$watch does not have $name once"
		done
	done
	must kill -KILL "${watchers[@]}"
	for pid in "${watchers[@]}"; do
		must wait_for is_dead "$pid"
	done
}

# --- What happens to the daemon --------------------------------------------------

meanwhile() { # COMMAND...
	does client before
	tell client during
	announce early
	"$@"
	answers client ok
}
by_upgrade() { meanwhile upgrade "$1"; } # N
by_kill() { # N: the guard is frozen, so that the changes fall between two daemons
	node_freeze "$1"
	does client before
	daemon_kill9 "$1"
	does client during
	announce during
	node_thaw "$1"
	daemon_returns "$1"
}
by_kill_after_install() { # N
	program_install "$(path_of "$1")"
	by_kill "$1"
}

by_going_back() { meanwhile goes_back "$1" "cannot take over"; } # N

by_raising_the_level() { meanwhile raise_level "$1"; } # N

survives() { # WAY N
	local n=$2 session round=round$((++rounds))
	local here=${MNT[n]}/$round there=${MNT[n % 3 + 1]}/$round
	note "$1: n$n, a $(status_of "$n" role)"
	must in_time mkdir -p "$here/watched"
	session=$(status_of "$n" session)
	watches_start "$n"
	puppet mapper "$n" "$round/map"
	does mapper write ......
	[ -z "$has_maps" ] || does mapper store before
	# The deadline of the release's cases is 12 s times SLOW.
	SLOW=$((DEADLINE / 12 + 1)) PYTHONPATH=$old/source/tests/lib/python \
		puppet_python client "$n" "$old_cases" \
		"$here" "$there" "$RAFTFSCTL" --data "${DATA[n]}" locks
	"by_$1" "$n"
	does client after
	announce late
	watches_end
	if [ -n "$has_maps" ]; then
		does mapper store BE, fsync
		must test "$(in_time cat "$there/map")" = BEfore
	fi
	[ "$(status_of "$n" session)" = "$session" ] || fail "n$n has left session $session"
	puppets_end
	must wait_for no_locks "$n"
}

go_back() { # N
	survives going_back "$1"
	must runs "$1" "$old/raftfs"
	restart "$1" "$old/raftfs"
	trees_are_equal || fail "the trees differ"
}
status_inodes() { # N
	in_time stat -c '%n %i %A' "${MNT[$1]}"/.raftfs/{status,status.json,health,leader} \
		"${MNT[$1]}"/.raftfs/{socket,metrics,events,history}
}

guard_begin 3
NODE_OPTIONS+=" --session-timeout=3600"
rounds=0 has_maps=yes
kernel_allows 6 6 "shared maps on a mount of the release" || has_maps=''
for i in 1 2 3; do launch "$i" "$old/raftfs"; done
for i in 1 2 3; do must wait_for node_is_up "$i"; done
must wait_for cluster_is_one
lead 2

inodes=$(status_inodes 1) || fail "n1 lacks a status file"
survives upgrade 1
must test "$(status_inodes 1)" = "$inodes"
must test "$(in_time readlink "${MNT[1]}/.raftfs/local")" = ../nodes/n1
survives kill 1
must runs 1 "$BUILT"
must guard_is_old 1
go_back 1

if [ -n "${LONG:-}" ]; then
	lead 2
	survives upgrade 2
	lead 2
	survives kill 2
	survives upgrade 2
	go_back 2
	restart 3 "$BUILT" # a mount and a guard of the current program
	go_back 3
	load_start live 8 1 2 3
	for i in 1 2 3; do upgrade "$i"; done
	load_judge live 1 2 3
	for i in 1 2 3; do restart "$i" "$old/raftfs"; done
fi

lead 2
survives kill_after_install 2
must runs 2 "$BUILT"
upgrade 1
upgrade 3
survives raising_the_level 1
[ -z "${LONG:-}" ] || survives kill 1
for i in 1 2 3; do must guard_is_old "$i"; done
trees_are_equal || fail "the trees differ"
for i in 1 2 3; do must node_stop "$i"; done
