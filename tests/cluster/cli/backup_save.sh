#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# backup_save.sh - `snapshot save --stdout` writes a whole backup or fails, whatever its
# reader does, and the status tells when it last did. A node with a damaged table saves
# nothing, and says why.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

save() { ctl 1 snapshot save "$@"; }
error_has() { grep -q -- "$1" err || fail "it says: $(cat err)"; }
is_saving() { [ -d "${DATA[1]}/saving" ]; }
saves_again() { save --stdout >/dev/null 2>&1; }
has_cleaned_up() {
	wait_for eval '! is_saving' || fail "the checkpoint stays"
	must saves_again
}

last_backup() { ctl "$1" status | sed -n 's/^last-backup: //p'; } # N

# The tree is still so small that the daemon has sent it all before a write fails.
only_a_whole_backup_counts_as_the_last() {
	replies 0 none last_backup 1
	save --stdout >/dev/full 2>err && fail "the disk is full"
	save missing/file 2>err && fail "the directory is missing"
	replies 0 none last_backup 1
	must save --stdout >small
	replies 0 '20*Z (* s ago)' last_backup 1
	replies 0 none last_backup 2

	must node_stop 1
	must touch -d '-30 hours' "${DATA[1]}/last-backup"
	node_start 1
	replies 0 '20*Z (30 h ago)' last_backup 1
	must grep -qx "raftfs_backup_time_seconds $(stat -c %Y "${DATA[1]}/last-backup")" \
		<(ctl 1 metrics)
	must wait_for cluster_is_one
	must save small
	replies 0 '20*Z (* s ago)' last_backup 1
}

stdout_gets_only_the_backup() {
	save --stdout 2>err | cat >piped
	must test "${PIPESTATUS[0]}" = 0 -a ! -s err
	must "$RAFTFSCTL" snapshot extract piped /large large
	must cmp large "${MNT[1]}/large"
}

a_place_that_cannot_take_it_is_refused() {
	in_time script -qec "$RAFTFSCTL --data ${DATA[1]} snapshot save --stdout" /dev/null \
		</dev/null >err && fail "it writes to a terminal"
	error_has 'stdout is a terminal'
	"$RAFTFSCTL" --data "${DATA[1]}" snapshot save --stdout >&- 2>err && fail "it is closed"
	error_has 'stdout is closed'
	save --stdout >"${MNT[1]}/inside" 2>err && fail "it writes into the tree"
	error_has 'stdout is in a raftfs tree'
	save --stdout >/dev/full 2>err && fail "the disk is full"
	error_has 'incomplete: writing stdout: No space left'
	has_cleaned_up
}

a_dead_reader_ends_the_backup() {
	save --stdout 2>err | head -c 1 >/dev/null
	must test "${PIPESTATUS[0]}" = 1
	must saves_again
	error_has 'incomplete: writing stdout: Broken pipe'
	has_cleaned_up
}

start_unread_backup() { # the test reads it from descriptor 3
	exec 3<&- # or the pipe would keep the bytes of the last backup
	"$RAFTFSCTL" --data "${DATA[1]}" snapshot save --stdout >fifo 2>err &
	saver=$!
	cluster_state "pid $saver --stdout"
	exec 3<fifo
	must dd bs=1 count=1 status=none of=slow <&3
}

a_slow_reader_delays_nothing_else() {
	mkfifo fifo
	start_unread_backup
	must in_time sh -c "echo later >'${MNT[1]}/later'"
	must ctl 1 status >/dev/null
	must is_saving
	cat <&3 >>slow
	must wait "$saver"
	must test "$("$RAFTFSCTL" snapshot ls slow | xargs)" = 'inside large'

	start_unread_backup
	kill -KILL "$saver" && wait "$saver" 2>/dev/null
	has_cleaned_up

	start_unread_backup
	must node_stop 1
	cat <&3 >>slow
	wait "$saver" && fail "a part counts as a backup"
	error_has 'incomplete: the daemon is stopping'
	! is_saving || fail "the checkpoint stays"
	node_start 1
}

an_option_is_no_file_name() {
	mentions 2 'for stdout, give --stdout' save -
	mentions 2 'no such option: --std-out' save --std-out
	mentions 2 'no such option: --json' save --json file
	must save -- --stdout
	must test "$(echo ./-*)" = ./--stdout -a ! -e file
	rm ./--stdout
}

# The node must have few tables, or a compaction might replace this one.
rot() { # N: changes bytes of the file "large" in the node's tables
	local table
	must ctl "$1" snapshot save flushed
	table=$(find "${DATA[$1]}"/state-* -name '*.sst' -printf '%s %p\n' | sort -n | tail -n 1)
	echo rotten | dd of="${table#* }" bs=1 seek=$((${table%% *} / 2)) conv=notrunc status=none
}

a_damaged_node_says_so() {
	# Otherwise the verification that follows a node's start might find the rot first.
	must ctl 1 verify >/dev/null
	rot 2
	ctl 2 snapshot save rotten 2>err && fail "the rot is saved"
	error_has 'this node is damaged, so nothing was saved: save the backup on another node'
	must test ! -e rotten -a ! -e rotten.partial
	must wait_for grep -q 'a snapshot of it does not read' "${LOG[2]}"
	rot 3
	ctl 3 snapshot save --stdout >out 2>err && fail "the rot is sent"
	error_has 'this node is damaged, so nothing was saved'
	must test ! -s out
}

cluster_begin 3
cluster_start
cd "$CLUSTER_DIR" || exit 1
only_a_whole_backup_counts_as_the_last
head -c 4M /dev/urandom >"${MNT[1]}/large" || fail "cannot write"
for promise in stdout_gets_only_the_backup a_place_that_cannot_take_it_is_refused \
	a_dead_reader_ends_the_backup a_slow_reader_delays_nothing_else \
	an_option_is_no_file_name a_damaged_node_says_so; do
	note "$promise"
	"$promise"
done
