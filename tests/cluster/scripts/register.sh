#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# register.sh - `raftfsctl register` keeps its file for exactly as long as its command
# runs, as raftfsctl-register(8) says. The cases that wait for timeouts are the long
# half. ONLY=NAME runs one case.
#
# Each case has a directory $here on n1, which is $there on n2. n3 leads.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/refused.sh

register() { in_time "$RAFTFSCTL" register "$@"; }
exits_with() { # CODE COMMAND...
	"${@:2}" 2>"$said"
	local code=$?
	[ "$code" = "$1" ] || fail "${*:2}: exit code $code, not $1: $(cat "$said")"
}
has_value() { [ "$(in_time cat "$1" 2>/dev/null)" = "$2" ]; } # FILE VALUE
is_absent() { LC_ALL=C in_time stat "$1" 2>&1 | grep -q 'No such file'; }
has_said() { [ "$(grep -c "$2" "$said")" = "$1" ]; } # COUNT TEXT
await_lines() { wait_for has_said "$@" || fail "not $1 lines with '$2': $(cat "$said")"; }

serve() { # FILE [SHELL-COMMAND]: sets $register and $service to the process IDs
	local started=$CLUSTER_DIR/started
	rm -f "$started"
	"$RAFTFSCTL" register "$1" mine -- sh -c "${2:-:}; echo \$\$ >$started; exec $SLEEP 600" \
		2>"$said" &
	register=$!
	wait_for test -s "$started" || fail "the command does not start: $(cat "$said")"
	service=$(cat "$started")
}
ends_with() { # CODE
	wait_for is_dead "$register" || fail "register goes on: $(cat "$said")"
	wait "$register"
	local code=$?
	[ "$code" = "$1" ] || fail "exit code $code, not $1: $(cat "$said")"
}
comes_back() { # FILE
	wait_for has_value "$1" mine || fail "$1 does not come back: $(cat "$said")"
	! is_dead "$service" || fail "the command was stopped"
}
stop_service() { kill "$register" && ends_with 143; }

file_exists_while_the_command_runs() {
	[ "$(echo input | register "$here/a/b/f" -5 -- cat "$there/a/b/f" -)" = $'-5\ninput' ] ||
		fail "the command lacks its file or its input"
	must is_absent "$there/a/b/f"
	exits_with 7 register "$here/a/b/f" '' -- sh -c 'exit 7'
	must is_absent "$there/a/b/f"
	head -c 1048576 /dev/urandom >"$CLUSTER_DIR/value"
	must register "$here/big" - -- cmp "$there/big" "$CLUSTER_DIR/value" <"$CLUSTER_DIR/value"
}

without_a_command_a_signal_ends_it() {
	"$RAFTFSCTL" register "$here/f" mine 2>"$said" &
	register=$!
	must wait_for has_value "$there/f" mine
	stop_service
	must is_absent "$there/f"
	await_lines 0 .
}

file_stays_until_a_signaled_command_has_exited() {
	"$RAFTFSCTL" register "$here/f" mine -- sh -c "
		trap 'cat $there/f >$there/last; exit 3' TERM
		$SLEEP 600 & : >$here/ready; wait" 2>"$said" &
	register=$!
	must wait_for test -e "$here/ready"
	kill "$register"
	ends_with 3
	must has_value "$there/last" mine
	must is_absent "$there/f"
}

signal_reaches_only_the_command() {
	serve "$here/f" "(trap ': >$here/hit' TERM; echo \$\$ >$CLUSTER_DIR/started
		until [ -e $here/done ]; do $SLEEP 0.1; done) &
		trap ': >$here/done; wait; exit 3' TERM; : >$here/ready; wait"
	must wait_for test -e "$here/ready"
	kill "$register"
	ends_with 3
	must is_absent "$here/hit"
}

refused_signal_is_reported() {
	setpriv --bounding-set -kill "$RAFTFSCTL" register "$here/f" mine -- \
		setpriv --reuid 1234 "$SLEEP" 600 2>"$said" &
	register=$!
	must wait_for pgrep --uid 1234 --full "^$SLEEP" >"$CLUSTER_DIR/started"
	kill "$register"
	await_lines 1 'not permitted to pass signal 15 on'
	must has_value "$there/f" mine
	kill "$(cat "$CLUSTER_DIR/started")"
	ends_with 143
}

killed_register_leaves_no_service() {
	serve "$here/f" "trap '' TERM"
	kill -KILL "$register"
	ends_with 137
	must wait_for is_absent "$there/f"
	is_dead "$service" || fail "the service lives on unregistered"
}

bad_input_changes_nothing() {
	local try=("$RAFTFSCTL" register)
	where=$here
	echo theirs >"$here/plain"
	refused "no value" 'FILE and VALUE' "${try[@]}" "$here/d/f"
	refused "no dashes" 'only after --' "${try[@]}" "$here/d/f" v true
	refused "no command" 'command .* missing' "${try[@]}" "$here/d/f" v --
	refused "a plain file" 'not a registered file' "${try[@]}" "$here/plain" v -- \
		touch "$here/ran"
	refused "a directory" 'not a registered file' "${try[@]}" "$here" v
	refused "below a file" 'not a directory' "${try[@]}" "$here/plain/f" v
	exits_with 127 register "$here/d/f" v -- no-such-program
	exits_with 126 register "$here/d/f" v -- "$here/plain"
	exits_with 1 register "$here/d/f" - < <(head -c 1048577 /dev/zero)
	await_lines 1 'more than 1 MiB'
	must is_absent "$here/d"
	where=$CLUSTER_DIR/local
	mkdir "$where"
	refused "a local path" 'not on a mount' "${try[@]}" "$where/d/f" v
}

name_of_another_holder_is_refused() {
	serve "$here/f"
	exits_with 75 register "$there/f" theirs -- touch "$here/ran"
	exits_with 75 register "$here/f" theirs
	must has_value "$there/f" mine
	must is_absent "$here/ran"
	stop_service
}

user_needs_only_the_right_to_create_the_file() {
	local nobody=(setpriv --reuid 65534 --regid 65534 --clear-groups "$RAFTFSCTL" register)
	must mkdir -m 733 "$here/open"
	exits_with 1 "${nobody[@]}" "$here/f" v -- true
	await_lines 1 'Permission denied'
	[ "$(umask 027 && "${nobody[@]}" "$here/open/f" v -- stat -c '%u %a' "$there/open/f")" = \
		'65534 640' ] || fail "the file is not the user's"
}

container_needs_only_the_directory() {
	must mkdir "$CLUSTER_DIR/volume"
	[ "$(in_time unshare --mount --pid --fork --mount-proc sh -ec "
		mount --bind $here $CLUSTER_DIR/volume; umount -l ${MNT[1]}
		exec $RAFTFSCTL register $CLUSTER_DIR/volume/f mine -- cat $there/f")" = mine ] ||
		fail "the file is not registered"
	must is_absent "$there/f"
}

removed_file_comes_back() {
	serve "$here/d/f"
	must rm "$there/d/f"
	comes_back "$there/d/f"
	must mv "$there/d" "$there/moved"
	comes_back "$there/d/f"
	must is_absent "$there/moved/f"
	must mkdir "$CLUSTER_DIR/empty"
	must ctl 2 apply "$CLUSTER_DIR/empty" "/$name"
	comes_back "$there/d/f"
	await_lines 3 'registered again'
	stop_service
	must is_absent "$there/d/f"
}

# Attempts are at most a second apart. The clean-up after earlier cases commits too, but it ends.
attempts_commit_nothing() {
	local commit
	commit=$(status_of 3 commit)
	sleep 2
	[ "$(status_of 3 commit)" = "$commit" ]
}

taken_name_is_left_alone_until_it_is_free() {
	serve "$here/f"
	echo theirs >"$there/new"
	must mv "$there/new" "$there/f"
	await_lines 1 'taken the name'
	wait_for attempts_commit_nothing || fail "each attempt costs a commit"
	await_lines 1 .
	must rm "$there/f"
	comes_back "$there/f"
	echo theirs >"$there/new"
	must mv "$there/new" "$there/f"
	await_lines 2 'taken the name'
	stop_service
	must has_value "$there/f" theirs
}

file_comes_back_in_a_new_mount_and_never_below_it() {
	must cd "$here"
	serve d/f
	must cd "$TOP"
	must node_stop 1
	must wait_for is_absent "$there/d/f"
	await_lines 1 'not mounted'
	must mkdir -p "$here/d" # on the local disk
	sleep 1.1               # another attempt
	must rmdir "$here/d" "$here"
	node_start 1
	comes_back "$there/d/f"
	await_lines 1 'not mounted'
	stop_service
	must is_absent "$there/d/f"
}

takeover_keeps_the_file() {
	local inode
	serve "$here/f"
	inode=$(stat -c %i "$there/f")
	daemon_upgrade 1
	[ "$(stat -c %i "$there/f")" = "$inode" ] || fail "the file was removed"
	must rm "$there/f"
	comes_back "$there/f"
	stop_service
	must is_absent "$there/f"
}

file_comes_back_after_a_lost_session() {
	serve "$here/f"
	freeze "$(daemon_of 1)"
	must wait_for is_absent "$there/f"
	must kill -CONT "$(daemon_of 1)"
	comes_back "$there/f"
	stop_service
}

frozen_daemon_does_not_keep_it_from_exiting() {
	local reader
	must mkfifo "$CLUSTER_DIR/pipe"
	cat "$CLUSTER_DIR/pipe" >"$said" &
	reader=$!
	said=$CLUSTER_DIR/pipe serve "$here/f"
	sleep 0.5 # until the daemon has taken the call that waits for the file's removal
	freeze "$(daemon_of 1)"
	stop_service
	must is_dead "$service"
	wait_for is_dead "$reader" || fail "stderr stays open"
	await_lines 1 'removal is not confirmed'
	exits_with 69 register "$here/g" v -- touch "$there/ran"
	must kill -CONT "$(daemon_of 1)"
	must wait_for cluster_is_one
	[ -z "$(ls "$there")" ] || fail "left behind: $(ls "$there")"
}

without_a_quorum_nothing_starts() {
	freeze "$(daemon_of 2)"
	freeze "$(daemon_of 3)"
	exits_with 69 register "$here/f" v -- touch "$CLUSTER_DIR/ran"
	await_lines 1 .
	must kill -CONT "$(daemon_of 2)" "$(daemon_of 3)"
	must wait_for cluster_is_one
	must wait_for is_absent "$there/f"
	must is_absent "$CLUSTER_DIR/ran"
}

run() { # CASE
	[ "${ONLY:-$1}" = "$1" ] || return 0
	note "$1"
	name=$1 here=${MNT[1]}/$1 there=${MNT[2]}/$1
	[ "$(leader_by 3)" = 3 ] || must wait_for ctl 3 transfer n3
	must in_time mkdir "$here"
	"$1"
}

guard_begin 3
must chmod 755 "$CLUSTER_DIR"
# What runs from this directory is killed at the end, however the test ends.
program_install "$PROGRAMS/raftfsctl" "$RAFTFSCTL"
program_install "$PROGRAMS/sleep" "$(command -v sleep)"
RAFTFSCTL=$PROGRAMS/raftfsctl SLEEP=$PROGRAMS/sleep said=$CLUSTER_DIR/said
SESSION=1h # so the end of a session cannot be what removes a file
[ -z "${LONG:-}${ONLY:-}" ] || SESSION=$((2 * SLOW))
NODE_OPTIONS+=" --session-timeout $SESSION"
cluster_start
run file_exists_while_the_command_runs
run without_a_command_a_signal_ends_it
run file_stays_until_a_signaled_command_has_exited
run signal_reaches_only_the_command
run refused_signal_is_reported
run killed_register_leaves_no_service
run bad_input_changes_nothing
run name_of_another_holder_is_refused
run user_needs_only_the_right_to_create_the_file
run container_needs_only_the_directory
run removed_file_comes_back
run taken_name_is_left_alone_until_it_is_free
run file_comes_back_in_a_new_mount_and_never_below_it
run takeover_keeps_the_file
[ -n "${LONG:-}${ONLY:-}" ] || exit 0
run file_comes_back_after_a_lost_session
run frozen_daemon_does_not_keep_it_from_exiting
run without_a_quorum_nothing_starts
[ -n "${name:-}" ] || fail "there is no case named ${ONLY:-}"
