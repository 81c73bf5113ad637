#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# backup_read.sh - `snapshot verify`, `ls` and `extract` read the backups of all
# releases, without a daemon and without root. A copy equals its original. Bad
# files get a clear error, and neither an error nor a signal leaves anything behind.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

snapshot() { in_time bin/raftfsctl snapshot "$@"; }
leftovers() { find tmp . -maxdepth 2 -name 'raftfs-snapshot.*' -o -name '.raftfs-extract.*'; }
is_clean() { [ -z "$(leftovers)" ]; }
refuses() { # EXIT_CODE TEXT ARGUMENT...
	local rc
	snapshot "${@:3}" >out 2>err
	rc=$?
	[ "$rc" = "$1" ] && grep -q -- "$2" err && [ ! -s out ] ||
		fail "${*:3}: $rc: $(cat out err)"
	is_clean || fail "${*:3}: it leaves $(leftovers)"
}
facts_of() { # DIRECTORY: all that a copy must have
	(
		cd "$1" || exit 1
		find . ! -type d -printf '%p %y %m %U:%G n%n s%s %T@ %l\n' \
			-o -printf '%p %m %U:%G %T@\n' | sort
		find . -type f -size -2M -print0 | sort -z | xargs -0 cksum
		find . -print0 | sort -z | xargs -0 getfattr -h -d -m - -e hex
		find . -type c -print0 | xargs -0 stat -c '%t,%T'
	)
}

given_tree() (
	set -e
	mkdir -p "$1"/{read-only/closed,shared,empty}
	cd "$1"
	seq 100000 >read-only/numbers
	echo key >read-only/closed/key
	for name in $'line\nbreak' $'\xff\e[2J' -n "$(printf '%0255d' 0)"; do
		echo x >"./$name"
	done
	: >nothing
	ln read-only/closed/key shared/key
	ln -s /no/where link && ln -P link shared/link && chown -h 7:8 link
	mkfifo pipe && mknod null c 1 3
	echo middle | dd of=sparse bs=1 seek=$((1 << 32)) status=none && truncate -s 9G sparse
	echo program >program && chown 1234:5678 program && chmod 6755 program
	setfattr -n user.color -v blue read-only/numbers
	setfattr -h -n trusted.note -v 1 link
	setfacl -m u:1234:r read-only/numbers && setfacl -d -m u:1234:rw shared
	touch -d '1960-01-01 00:00:00.25' nothing && touch -a -d @1000.5 nothing
	chmod 400 read-only/numbers && chmod 0 read-only/closed && chmod 500 read-only
	chmod 3770 shared
)

a_backup_is_listed_like_the_tree() {
	local path
	for path in / /tree /tree/ /tree/empty /tree/link; do
		must cmp <(ctl 1 ls "$path") <(snapshot ls backup "$path")
	done
	must cmp <(ctl 1 ls -0 /tree) <(snapshot ls - -0 /tree <backup)
	must test "$(snapshot ls backup)" = tree
	must test "$(snapshot verify --json <(cat backup) | tr -d '\n' |
		json_values node files directories symlinks special_files)" = "'n1' 9 6 1 2"
}

a_copy_equals_its_original() {
	mkdir inheriting && setfacl -d -m u:99:rwx inheriting && chmod g+s inheriting
	must snapshot extract backup /tree inheriting/copy/
	must test "$(stat -c %.2X inheriting/copy/nothing)" = 1000.50
	must diff -a original <(facts_of inheriting/copy)
	must test "$(du -k inheriting/copy/sparse | cut -f 1)" -le 64
	must test "$(tail -c +$(((1 << 32) + 1)) inheriting/copy/sparse | head -c 6)" = middle
	must snapshot extract backup /tree/shared/key key
	must test "$(stat -c %h key) $(cat key)" = '1 key'
	must snapshot extract backup /tree/link link
	must test "$(readlink link)" = /no/where
}

a_user_gets_what_a_user_may_have() {
	install -d -o nobody own
	must as_nobody bin/raftfsctl snapshot extract - /tree/read-only own/a <backup 2>err
	must grep -q 'note: this user may not set the owner or group of 4 ' err
	must test "$(stat -c '%U %a' own/a own/a/closed | xargs)" = 'nobody 500 nobody 0'
	must test "$(getfattr --only-values -n user.color own/a/numbers)" = blue
	as_nobody bin/raftfsctl snapshot extract - /tree own/b <backup 2>err &&
		fail "an incomplete copy counts as a success"
	must grep -q '/tree/null: the special file is left out' err
	must grep -q '/link: trusted.note is left out' err
	must test "$(stat -c '%U %a' own/b/program)" = 'nobody 755'
	must is_clean
}

nothing_is_overwritten_or_followed() {
	local name
	mkdir directory && echo old >file && ln -s absent dangling && ln -s directory pointer
	for name in directory file dangling pointer pointer/ .; do
		refuses 1 'exists, and nothing is overwritten' extract backup /tree "$name"
	done
	must test ! -e absent -a "$(cat file)" = old -a -z "$(ls -A directory)"
	refuses 1 'key is no directory' extract backup /tree/shared/key new/
	refuses 1 'cannot go to stdout' extract backup /tree/shared/key -
	refuses 1 'No such file' extract backup /tree no/parent
	refuses 1 '/none: No such file or directory (in the backup)' extract backup /none new
	refuses 1 'symbolic links in the path are not followed' ls backup /tree/link/x
	must test ! -e new
}

bad_input_gets_a_clear_error() {
	head -c 5000 backup >short
	{ head -c 5000 backup && echo rot && tail -c +5005 backup; } >changed
	refuses 1 'short is damaged at offset [0-9]*: it ends too early' verify short
	refuses 1 'changed is damaged at offset [0-9]*: checksum' extract changed /tree new
	refuses 1 'stdin is not a raftfs backup: it is empty' verify - </dev/null
	refuses 1 'original is not a raftfs backup$' ls original
	refuses 1 'cannot read tmp: Is a directory' verify tmp
	refuses 1 'cannot read none: No such file' verify none
	refuses 2 'a path must begin with /' ls backup tree
	refuses 2 'no such option: --json' ls --json backup
	refuses 2 'usage: raftfsctl snapshot extract FILE PATH DESTINATION' extract backup /
	snapshot verify backup >/dev/full 2>err && fail "its output is lost in silence"
	snapshot verify backup >&- 2>err && fail "it writes to a closed stdout"
	must test ! -e new
}

a_lack_of_space_is_explained() {
	mkdir small
	cluster_state "mount $PWD/small"
	must mount -t tmpfs -o size=64k tmpfs small
	TMPDIR=small refuses 1 'not enough scratch space in small .* are free): set' ls backup
	TMPDIR=small refuses 1 'not enough scratch space in small .*: set TMPDIR' ls <(cat backup)
	TMPDIR=none refuses 1 'private directory in none: No such file.*set TMPDIR' ls backup
	refuses 1 'numbers: No space left on device; small/new was not made' \
		extract backup /tree small/new
	must test -z "$(ls -A small)"
	must umount small
}

has_unpacked_a_file() { [ -n "$(find tmp -type f)" ]; }
start_stalled_extraction() { # DESTINATION: it waits for the rest, on descriptor 3
	env --default-signal bin/raftfsctl snapshot extract fifo /tree "$1" 2>err &
	cluster_state "pid $! fifo"
	exec 3>fifo
	head -c -100 backup >&3
	must wait_for has_unpacked_a_file
}

a_signal_leaves_nothing() {
	local signal
	mkfifo fifo
	for signal in INT TERM HUP KILL; do
		start_stalled_extraction new
		must test "$(stat -c %a tmp/* .raftfs-extract.* | xargs)" = '700 700'
		kill -"$signal" $!
		wait $! 2>/dev/null
		must test $? = $((128 + $(kill -l "$signal")))
		[ "$signal" != KILL ] || wait_for is_clean
		is_clean || fail "SIG$signal leaves $(leftovers)"
		exec 3>&-
	done
	must test ! -e new
}

a_destination_that_appears_meanwhile_is_kept() {
	start_stalled_extraction late
	mkdir late && tail -c 100 backup >&3 && exec 3>&-
	wait $! && fail "it has replaced a directory"
	must grep -q 'late exists' err
	must rmdir late
	must is_clean
}

on_terminal() { in_time script -qec "bin/raftfsctl snapshot $*" /dev/null </dev/null >out; }

a_terminal_shows_progress() {
	must on_terminal verify backup
	must grep -q 'reading 100%' out
	must grep -q 'checking 100%' out
	must on_terminal extract backup /tree shown
	must grep -q 'extracting 100%' out
	must on_terminal ls backup /tree
	must grep -qF '\377\033[2J' out
	on_terminal verify - && fail "it reads a terminal"
	must grep -q 'stdin is a terminal' out
}

# Drops from the output of tree_of() what a copy cannot have: inode numbers, times of
# change, sizes of directories, and times before 1901, which ext4 cannot store.
portable() {
	sed -E 's/ i[0-9]+ (s[0-9]+ [-0-9.]+) [0-9.]+ / \1 /; / d [0-7]+ /s/ s[0-9]+//
		s/ -2[0-9]{9}\.[0-9]+//'
}

the_backups_of_all_releases_are_read() {
	local file
	for file in "$TOP"/tests/released/backup*.gz; do
		gunzip <"$file" | snapshot verify - >out || fail "$file"
		must grep -qx 'the backup is intact' out
	done
	gunzip <"$TOP/tests/released/backup.gz" | must snapshot extract - / first
	must diff -a <(gunzip <"$TOP/tests/released/tree.gz" | portable | sort) \
		<(tree_of first | portable | sort)
}

. tests/released/facts.sh
cluster_begin 1
cluster_start
cd "$CLUSTER_DIR" || exit 1
export TMPDIR=tmp LC_ALL=C
chmod 755 . && mkdir -m 1777 tmp && mkdir bin && must cp "$RAFTFS" "$RAFTFSCTL" bin
given_tree "${MNT[1]}/tree"
must test $? = 0
must ctl 1 snapshot save backup
facts_of "${MNT[1]}/tree" >original
a_backup_is_listed_like_the_tree
must node_stop 1
for promise in a_copy_equals_its_original a_user_gets_what_a_user_may_have \
	nothing_is_overwritten_or_followed bad_input_gets_a_clear_error \
	a_lack_of_space_is_explained a_signal_leaves_nothing \
	a_destination_that_appears_meanwhile_is_kept a_terminal_shows_progress \
	the_backups_of_all_releases_are_read; do
	note "$promise"
	"$promise"
done
