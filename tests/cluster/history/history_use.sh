#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# history_use.sh - history, show, forget and .raftfs/history do what
# raftfsctl-history(8) says, and show nobody what the modes of that time hid.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/history.sh
export LC_ALL=C

is_after() { [ "$EPOCHSECONDS" -gt "$1" ]; }

# killed_sqlite FILE STATEMENTS - runs them, and exits without closing the database.
killed_sqlite() {
	in_time python3 -c 'import os, sqlite3, sys
db = sqlite3.connect(sys.argv[1])
db.executescript(sys.argv[2])
os._exit(0)' "$@"
}

# rows_of FILE - prints the result of SQLite's check, and the number of rows.
rows_of() {
	in_time python3 -c 'import sqlite3, sys
db = sqlite3.connect(sys.argv[1])
print(*db.execute("select *, (select count(*) from t) from pragma_integrity_check").fetchone())
db.close()' "$1"
}

guard_begin 1
cluster_start
must in_time cp -a "${MNT[1]}/.raftfs" "$CLUSTER_DIR/copy"
M=${MNT[1]}
must chmod 755 "$CLUSTER_DIR"
must in_time mkdir -m 755 "$M/many" "$M/private"
must in_time touch "$M"/many/a-name-that-fills-pages-{1..400}
for name in a@b secret denied private/f; do
	must ctl 1 set "/$name" "old $name"
done
must in_time chmod 700 "$M/secret" "$M/private"
must in_time setfacl -m u:65534:- "$M/denied"
must in_time dd if=/dev/urandom of="$M/sparse" bs=32K seek=8 count=1 status=none
must in_time install -m 755 /bin/true "$M/plain"
must in_time install -m 4755 /bin/true "$M/setuid"
names=$(in_time ls "$M/many")
old=$(end_version) || exit 1
OLD=$M/.raftfs/history/$old
must wait_for is_after "$EPOCHSECONDS"
time=$(TZ=UTC-2 date -Iseconds)
must ctl 1 set /a@b newer # first, or a later second could make another version of the old content
must in_time chmod 755 "$M/secret" "$M/private"
must in_time rm "$M/denied" "$M"/many/*[1-5]
must in_time touch "$M/many/new"
must in_time dd if=/dev/urandom of="$M/sparse" bs=32K count=1 conv=notrunc status=none
must wait_for is_after "$EPOCHSECONDS"
within=$(date -Iseconds)
must in_time touch "$M/many/new"
end_version >/dev/null
must in_time rm "$M/a@b"

note "the commands"
mentions 0 "$old  20*Z  0644 * 8  file* 6  file*deleted (current)" ctl 1 history /a@b
ctl 1 history --json /a@b | python3 -m json.tool | grep -q '"size": 8' || fail "bad JSON"
mentions 0 'old a@b' ctl 1 show "/a@b@$old"
mentions 0 'old a@b' ctl 1 show "/a@b@$time"
mentions 1 'b is no tag, version or time' ctl 1 show /a@b
mentions 2 'expected PATH@VERSION' ctl 1 restore /many
for command in show restore; do
	mentions 1 'No data available (the history reaches from 20' ctl 1 "$command" /a@b@yesterday
done
mentions 1 'the history reaches from' ctl 1 show /a@b@2999-01-01
mentions 1 'did not exist then' ctl 1 show "/many/new@$old"
replies 0 newer ctl 1 show "/a@b@$within"
mentions 1 'Is a directory' ctl 1 show "/many@$old"
mentions 1 'No such file' ctl 1 history /never
mentions 1 'No such file' ctl 1 forget /never
must in_time ln -s private "$M/next"
must in_time mv "$M/next" "$M/cur"
for command in history forget show restore; do
	[[ $command = show || $command = restore ]] && path=/cur/f@$old || path=/cur/f
	mentions 1 'links in the path are not followed' ctl 1 "$command" "$path"
done
mentions 0 'create /private/f' ctl 1 log /cur/f # it follows the link
mentions 2 "bad --history-days 'x'" ctl 1 limits --history-days x
mentions 2 "bad --history-days '36h': expected whole days" ctl 1 limits --history-days 36h
mentions 0 'history-days: 14' ctl 1 limits --history-days 2w

note "the directory"
must test "$(in_time ls "$OLD/many")" = "$names"
mentions 0 'old a@b' in_time cat "$M/.raftfs/history/$time/a@b"
mentions 0 'old a@b' in_time cat "$M"/.raftfs/history/*/a@b
for name in a@b secret denied private/f; do
	mentions 1 'Permission denied' as_nobody cat "$OLD/$name"
done
mentions 0 262144 in_time python3 -c 'import os; print(os.lseek(0, 0, os.SEEK_DATA))' <"$OLD/sparse"
must in_time "$OLD/plain"
mentions 126 'Permission denied' in_time "$OLD/setuid"
for change in rm touch 'chmod 0' 'truncate -s 0' 'setfacl -m u:1:r'; do
	# shellcheck disable=SC2086 # a command with its options
	mentions 1 '' in_time $change "$OLD/secret"
done
mentions 1 'not permitted' in_time ln "$OLD/secret" "$M/link"

note "an open version survives its daemon"
exec 5<"$OLD/a@b" 6<"$OLD/denied"
daemon_kill9 1
daemon_returns 1
mentions 0 'old a@b' in_time cat <&5

note "forgetting"
mentions 0 'Forgot * old version*backups' ctl 1 forget /denied
mentions 1 'Stale file handle' in_time cat <&6
exec 5<&- 6<&-
mentions 1 'lacks that version of /denied' ctl 1 show "/denied@$old"
mentions 0 'not kept' ctl 1 history /denied
mentions 0 'still exists' ctl 1 forget /many
must test "$(in_time ls "$OLD/many")" = "(incomplete)"$'\n'"$(grep -v '[1-5]$' <<<"$names")"
mentions 1 'No data available' in_time cat "$OLD/many/a-name-that-fills-pages-1"
mentions 0 'old a@b' ctl 1 show "/a@b@$old"

note "apply makes a version, and a removed directory cannot be forgotten while it is in use"
must mkdir "$CLUSTER_DIR/empty"
must ctl 1 mkdir /private/d
must ctl 1 set /private/d/f 'just before'
exec 5<"$M/private/d"
must ctl 1 apply "$CLUSTER_DIR/empty" /private
mentions 0 'just before' ctl 1 show "/private/d/f@$(($(end_version) - 1))"
mentions 1 'not yet removed' ctl 1 forget /private
exec 5<&-

note "restore says what it has used"
must ctl 1 set /secret newer
label=$(ctl 1 history /secret | awk '$3 == "0700" { print $1 " of " $2 }')
mentions 0 "Restored /secret from version $label" ctl 1 restore "/secret@$time"

note "apply tells how to undo it"
names=$(in_time ls "$M")
said=$(ctl 1 apply "$CLUSTER_DIR/empty" /)
mentions 0 'Replaced /, with 0 added, 0 changed*. To undo: raftfsctl --data * restore /@' \
	echo "$said"
must ctl 1 restore "${said##* }"
must test "$(in_time ls "$M")" = "$names"
is_undone_as_a_terminal_says() { # PLACE...
	local words=("$RAFTFSCTL" "$@" apply --yes "$CLUSTER_DIR/empty" /)
	said=$(in_time script --quiet --command "${words[*]@Q}" /dev/null </dev/null | tr -d '\r')
	must in_time env "PATH=${RAFTFSCTL%/*}:$PATH" bash -c "${said##*: }"
	must test "$(in_time ls "$M")" = "$names"
}
is_undone_as_a_terminal_says --data "${DATA[1]}"
is_undone_as_a_terminal_says "$M"
is_undone_as_a_terminal_says --socket "${DATA[1]}/control"
mentions 0 "Created /it's." ctl 1 apply "$CLUSTER_DIR/empty" "/it's"
must ctl 1 set "/it's/f" old
mentions 0 "restore \$'/it?'s'@" ctl 1 apply "$CLUSTER_DIR/empty" "/it's"

note "restore fails at what lies too deep, unless that is excepted"
must in_time mkdir -p "$M/odd/deep/$(printf 'd/%.0s' {1..256})"
must ctl 1 set /odd/plain old
old=$(end_version) || exit 1
must ctl 1 set /odd/plain new
mentions 1 'too long (deep/d/d*: directories nest too deeply); nothing was changed' \
	ctl 1 restore "/odd@$old"
mentions 0 new ctl 1 get /odd/plain
must ctl 1 restore --except /odd/deep "/odd@$old"
mentions 0 old ctl 1 get /odd/plain

note "restore brings back a database with its WAL or journal, or not at all"
add='insert into t values (randomblob(50000))'
must in_time mkdir "$M/wal" "$M/journal" "$M/long"
must killed_sqlite "$M/wal/db" "pragma journal_mode = wal; create table t(v); $add"
must killed_sqlite "$M/journal/db" "create table t(v); $add; pragma cache_size = 1;
	begin; update t set v = randomblob(90000); $add"
must killed_sqlite "$M/long/db" "pragma journal_mode = wal; create table t(v);
	insert into t values (randomblob(1100000)); delete from t; vacuum; $add"
old=$(end_version) || exit 1
for dir in wal journal long; do
	must killed_sqlite "$M/$dir/db" "$add"
	mentions 0 'ok 2' rows_of "$M/$dir/db"
	mentions 1 'restore their directory); nothing was changed' \
		ctl 1 restore "/$dir/db@$old"
done
mentions 1 'except all of them or none: /long/db-wal); nothing was changed' \
	ctl 1 restore --except /long/db-wal "/long@$old"
for dir in wal journal long; do
	must ctl 1 restore "/$dir@$old"
	mentions 0 'ok 1' rows_of "$M/$dir/db"
done

note "restore names a file that the limits do not allow"
must in_time mkdir "$M/full"
must in_time dd if=/dev/urandom of="$M/full/large" bs=1M count=2 status=none
old=$(end_version) || exit 1
must in_time chmod 600 "$M/full/large"
must ctl 1 limits --max-file 1M >/dev/null
mentions 1 'large (large: see raftfsctl limits); nothing was changed' ctl 1 restore "/full@$old"

note "turning it off"
mentions 0 'history-bytes: 819.2 MiB' ctl 1 limits --history-days 0 --history-versions 5 \
	--history-bytes auto --history-interval 1m
mentions 1 'turned off' ctl 1 show "/a@b@$old"
must ctl 1 set /private/f old
mentions 0 'does not have the old content' ctl 1 apply "$CLUSTER_DIR/empty" /private
must wait_for history_is_empty
