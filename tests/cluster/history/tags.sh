#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# tags.sh - a tag is an exact copy that nothing changes. It can be listed, browsed, shown,
# restored and removed, is in backups, and counts against the limits.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/history.sh
export LC_ALL=C

describe() { # DIRECTORY [FORMAT]
	in_time env -C "$1" sh -ec "
		find . ! -name registered -printf '%p %M %U %G %l ${2:-}\n' | sort
		find . -type f ! -name registered -exec cksum {} + | sort
		find . ! -type l | sort | xargs getfattr -d -m - | grep ."
}
is_same() { diff <(echo "$1") <(describe "${@:2}"); } # DESCRIPTION DIRECTORY [FORMAT]
free_space() { in_time stat -f -c '%f blocks, %d inodes' "$M"; }

make_app() {
	must in_time mkdir -p "$APP"/{sub/empty,limited}
	must ctl 1 limits /app/limited --bytes 4M >/dev/null
	must in_time env -C "$APP" sh -ec '
		echo old >conf
		head -c 3000000 /dev/urandom >limited/large
		printf x | dd of=sparse bs=1M seek=40 status=none
		truncate -s 50M sparse
		head -c 2000000 /dev/urandom >sub/linked
		ln sub/linked link
		ln sub/linked ../outside
		ln -s conf symlink
		mkfifo fifo
		install -m 4755 -o 7 -g 8 /bin/true setuid
		setfattr -n user.note -v text . link
		setfacl -m u:9:r conf
		setfacl -d -m u:9:rx sub
		chown 5:6 .
		chmod 2751 .
		touch -d 2020-02-02 conf sub'
	must ctl 1 limits /app/limited --bytes 1M &>/dev/null
}

command -v setfacl >/dev/null || skip "setfacl is not installed"
cluster_begin 3
cluster_start
M=${MNT[1]} APP=${MNT[1]}/app TAGS=${MNT[2]}/.raftfs/tags
empty=$(free_space)
make_app
EXACT='%T@ %C@'
plain=$(describe "$APP") exact=$(describe "$APP" "$EXACT")
"$RAFTFSCTL" register "$APP/registered" text -- sleep "$TEST_DEADLINE" &
registrant=$!
cluster_state "pid $registrant $APP/registered"
must wait_for test -e "$APP/registered"

note "a tag is exact, on every node, and raises no event"
replies 0 '' ctl 1 tag
replies 0 '[[]]' ctl 1 tag --json
events=$(ctl 1 log /)
mentions 0 "Tagged /app as v1, which takes 4.*restore $APP@v1" ctl 1 tag "$APP/" v1
must test "$(ctl 1 log /)" = "$events"
replies 0 v1 in_time ls "$TAGS"
must in_time test ! -e "$TAGS/v1/registered"
must kill "$registrant"
wait "$registrant"
must is_same "$plain" "$TAGS/v1"
must diff <(grep -v '^\. ' <<<"$exact") <(describe "$TAGS/v1" "$EXACT" | grep -v '^\. ')
replies 0 64 in_time stat -c %b "$TAGS/v1/sparse"
must in_time test "$TAGS/v1/link" -ef "$TAGS/v1/sub/linked"
mentions 0 'NAME *TIME *SIZE *INODES *PATH*v1    20*Z  4.* MiB      12  /app' ctl 3 tag list
mentions 0 '"name": "v1", "path": "/app", *"time": "20*"inodes": 12' ctl 3 tag ls --json

note "nothing changes it"
for change in 'echo >>conf' 'truncate -s 0 conf' 'rm conf' 'touch new' 'mkdir new' \
	'rmdir sub/empty' 'chmod 0 conf' 'touch conf' 'setfattr -n user.a conf' 'mv conf other' \
	"ln conf ${MNT[2]}/out" "mv conf ${MNT[2]}/out" "ln ${MNT[2]}/outside in" \
	'mv ../v1 ../v2' 'fallocate -l 1M conf'; do
	! in_time env -C "$TAGS/v1" sh -c "$change" 2>/dev/null || fail "$change"
done
must in_time python3 tests/cluster/history/tags.py "${MNT[2]}" "$TAGS/v1/conf"
must is_same "$plain" "$TAGS/v1"

note "mistakes"
mentions 1 'a tag has that name' ctl 2 tag / v1
for name in 17 2h yesterday 2026-03-01 2026-02-30T14:05; do
	mentions 2 'taken for a version or a time' ctl 1 tag /app "$name"
done
for name in a/b a@b .. 'a b' '' "$(printf %0129dx 0)"; do
	mentions 2 'expected up to 128 letters' ctl 1 tag /app "$name"
done
mentions 2 usage ctl 1 tag /app
mentions 1 'only a directory' ctl 1 tag /app/conf v2
mentions 1 'tag /never v2: No such file' ctl 1 tag /never v2
mentions 1 'no such tag' ctl 1 tag remove v2
mentions 1 'v2 is no tag, version or time' ctl 1 show /app/conf@v2
mentions 1 'has only what is in /app' ctl 1 show /outside@v1
mentions 1 'does not have that path' ctl 1 show /app/never@v1

note "it comes back without the history, in part and whole"
must ctl 1 limits --history-days 0 >/dev/null
must in_time env -C "$APP" sh -ec 'echo new >conf; echo new >added; echo >sub/linked'
replies 0 old ctl 2 show /app/conf@v1
mentions 0 'Restored /app/conf from the tag v1 of 20' ctl 2 restore /app/conf@v1
replies 0 $'old\nnew' in_time cat "$APP"/{conf,added}
must ctl 2 restore /app@v1 >/dev/null
must is_same "$plain" "$APP"
must ctl 1 limits /app/limited --bytes 4M >/dev/null
must in_time rm -r "$APP"
must ctl 3 restore /app@v1 >/dev/null
must is_same "$plain" "$APP"
must in_time test "$APP/link" -ef "$APP/sub/linked"
mentions 0 1048576 ctl 1 limits --json /app/limited

note "it is in backups"
must ctl 1 verify >/dev/null
must ctl 1 snapshot save "$CLUSTER_DIR/backup" >/dev/null
must in_time "$RAFTFSCTL" snapshot verify "$CLUSTER_DIR/backup" >/dev/null
replies 0 v1 in_time "$RAFTFSCTL" snapshot ls "$CLUSTER_DIR/backup" /.raftfs/tags
must in_time "$RAFTFSCTL" snapshot extract "$CLUSTER_DIR/backup" /.raftfs/tags/v1/sub \
	"$CLUSTER_DIR/extracted" >/dev/null
must is_same "$(describe "$APP/sub")" "$CLUSTER_DIR/extracted"

note "its removal frees the space, and ends reads"
exec 7<"$TAGS/v1/conf"
replies 0 'Removed the tag v1.' ctl 3 tag rm v1
mentions 1 Stale in_time cat <&7
exec 7<&-
replies 0 '' in_time ls "$TAGS"
must in_time rm -r "$APP" "$M/outside"
is_empty() { [ "$(free_space)" = "$empty" ]; }
must wait_for is_empty

note "it fails at once if it exceeds the limits of its directory or of the tree"
must in_time mkdir "$M/volume"
must ctl 1 limits /volume --bytes 5M --inodes 6 >/dev/null
must in_time dd if=/dev/urandom of="$M/volume/f" bs=1M count=2 status=none
must ctl 1 tag /volume one >/dev/null
mentions 1 'needs 2 MiB, but the limited directory has room for 1 MiB' ctl 1 tag /volume two
must in_time dd if=/dev/urandom of="$M/volume/f" bs=1M count=2 status=none
must ctl 1 restore --yes /volume@one >/dev/null
must in_time cmp "$M/volume/f" "$TAGS/one/f"
mentions 1 'No space' in_time dd if=/dev/urandom of="$M/volume/g" bs=1M count=2
must in_time rm "$M/volume/f"
must in_time truncate -s 0 "$M"/volume/{g,h}
mentions 1 'needs 3 inodes, but the limited directory has room for 2' ctl 1 tag /volume two
must in_time rm -r "$M/volume"
must ctl 1 restore /volume@one >/dev/null
mentions 0 5242880 ctl 1 limits --json /volume
must ctl 1 limits --bytes 5M >/dev/null
mentions 1 'but the tree has room for' ctl 1 tag / all

note "a new cluster gets it from the backup"
for n in 1 2 3; do must node_stop "$n"; done
must rm -r "${DATA[1]}"
PEERS=n1=${ADDR[1]}
must node_start 1 --restore "$CLUSTER_DIR/backup"
must await_serving 1
must is_same "$plain" "$M/.raftfs/tags/v1"
must ctl 1 tag remove v1 >/dev/null
must ctl 1 verify >/dev/null
