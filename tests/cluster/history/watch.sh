#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# watch.sh - `raftfsctl log`, `raftfsctl watch` and .raftfs/events do what
# raftfsctl-watch(8) says.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh

expect() { # FOUND PATTERN
	# shellcheck disable=SC2053 # it is a pattern
	[[ $1 == $2 ]] || fail "line ${BASH_LINENO[0]}: '$1', not '$2'"
}
log() { ctl 1 log "$@" | cut -d ' ' -f 3-; }
answer() { ctl 1 "$@" 2>&1 || echo "exit $?"; }
shows() { must wait_for grep -qs -- "$2" "$D/$1"; } # FILE PATTERN
start_watch() { # NAME ARGUMENT...
	"$RAFTFSCTL" --data "${DATA[1]}" watch "${@:2}" >"$D/$1" 2>"$D/$1.err" &
	cluster_state "pid $! ${DATA[1]}"
}

guard_begin 1
D=$CLUSTER_DIR M=${MNT[1]}
chmod 755 "$D"
gunzip <tests/released/backup-3.gz >"$D/backup"

note "a tree of a level without a journal"
node_start 1 --restore "$D/backup"
echo v >"$M/many/20"
expect "$(log)" 'n1 root bash write /many/20'
must node_stop 1
node_start 1

note "who changed what"
(umask 0 && mkdir "$M/a" "$M/ab")
as_nobody sh -c "echo v >'$M/a/x y' && : >'$M/a/x y' && exec chmod 600 '$M/a/x y'"
must ctl 1 set $'/a/\xff\n' v
must ctl 1 rm '/a/x y'
must mv "$M/a" "$M/b"
expect "$(log '//a/./x y/')" 'n1 nobody sh create /a/x\\040y
n1 nobody sh write /a/x\\040y
n1 nobody sh write /a/x\\040y
n1 nobody chmod attrib /a/x\\040y
n1 root raftfsctl delete /a/x\\040y
n1 root mv rename /b /a'
expect "$(log /a | wc -l)" 8
expect "$(ctl 1 log --json --count=3 | python3 -m json.tool --json-lines --compact)" \
	'*"uid":0,*"path":"/a/??377??012",*"/a/x y"*"directory",*"old_path":"/a",*'
must touch "$M"$'/b/\xc3\xa4' "$M"$'/b/\xc2\x9b' "$M"$'/b/\x9b'
expect "$(log /b | grep create)" $'*/b/\xc3\xa4\n*/b/\\\\302\\\\233\n*/b/\\\\233'
expect "$(ctl 1 log --json /b)" '*"/b/?u009B"*'
must touch "$M"$'/b/\xe2\x80\xae'
expect "$(log --count 1)" '* /b/\\342\\200\\256'
# One name spells the escapes of the other, which is not UTF-8.
paths() { ctl 1 log --json --count 1 | grep -o '"path".*' | tr -d ' "}'; }
must mv "$M"$'/b/\x9b' "$M/b/\\233"
expect "$(paths)" 'path:/b/??233,old_path:/b/??233,path_hex:null,old_path_hex:2f622f9b'
must mv "$M/b/\\233" "$M"$'/b/\x9b'
expect "$(paths)" 'path:/b/??233,old_path:/b/??233,path_hex:2f622f9b,old_path_hex:null'
expect "$(answer log /none)" '*the tree has no such path now'
expect "$(answer log /.raftfs/local)" '*now; .raftfs exists only in a mount*'
must ln -s "$M" "$CLUSTER_DIR/to-mount"
expect "$(answer log "$CLUSTER_DIR/to-mount/b")" "$(ctl 1 log /b | sed 's/\\/&&/g')"
expect "$(as_nobody cat "$M/.raftfs/events" 2>&1)" '*Permission denied'
for words in 'log a' 'log /a/..' 'log --count 0' 'log --exec x' 'watch /a /b' \
	'watch --since' 'watch --since -1' 'watch --since 1.' 'watch --at-start'; do
	# shellcheck disable=SC2086 # its words
	expect "$(answer $words)" '*--help?exit 2'
done

note "a watch resumes within an entry"
must ln "$M/over" "$M/over2"
echo v >"$M/over"
read -r middle _ < <(ctl 1 log --count 2)
expect "$middle" '*.1'
expect "$(ctl 1 watch --since "$middle" | head -n 1)" "${middle%.1} * write /over2"

note "a change during the command runs it again, afterwards"
mkfifo "$D/go"
exec 7<>"$D/go"
echo 1 >"$M/b/f"
start_watch exec /b --at-start --exec "cat $M/b/f; timeout $DEADLINE head -n 1 $D/go; false"
shows exec '^1$'
for i in 2 3 4; do echo "$i" >"$M/b/f"; done
printf 'first\nsecond\n' | while read -r line; do
	echo "$line" >&7
	shows exec '^4$'
done
shows exec second
expect "$(grep -v write "$D/exec" | xargs)" '1 first 4 second'
shows exec.err 'exit code 1'

note "SIGTERM ends the command first, with the children of its shell"
start_watch term /b --at-start --exec "sh -c 'trap \"sleep 0.1; echo ended; exit\" TERM
	sleep $DEADLINE & echo begun; wait'; echo continued" </dev/null
watcher=$!
shows term begun
must kill "$watcher"
wait "$watcher"
expect "$? $(xargs <"$D/term")" '143 begun ended'

note ".raftfs/events"
must in_time python3 tests/cluster/history/watch_file.py "$M" "${PID[1]}" \
	"$RAFTFSCTL" --data "${DATA[1]}" upgrade

note "a position that is too old"
expect "$(answer watch --since "$middle")" '*are lost*--since 0*exit 3'
expect "$(ctl 1 watch --since 0 | head -n 1)" '* attrib /*'
start_watch late /ab --since "$middle" --exec 'echo has run'
shows late 'has run'

note "a reader does not keep the daemon from exiting"
start_watch orphan /none
shows orphan.err 'no such path'
must ctl 1 snapshot save "$D/backup"
exec 8<"$M/.raftfs/events"
cat <&8 >"$D/cat" &
exec 8<&-
must mkdir "$M/last"
shows cat ' n1 0 mkdir create /last$'
must node_stop 1

note "a backup has the journal, but begins another cluster"
rm -r "${DATA[1]}"
node_start 1 --restore "$D/backup"
expect "$(log --count 1)" 'n1 root python3 create /after'
shows orphan.err 'new cluster'
