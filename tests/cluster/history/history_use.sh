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

run() { within $((20 * SLOW)) "$@"; }
answers() { # EXIT_CODE PATTERN COMMAND...
	local output
	output=$("${@:3}" 2>&1)
	[[ $? = "$1" && $output = *$2* ]] || fail "${*:3}: $output"
}
nobody() { run setpriv --reuid 65534 --regid 65534 --clear-groups "$@"; }
is_after() { [ "$EPOCHSECONDS" -gt "$1" ]; }

guard_begin 1
cluster_start
must run cp -a "${MNT[1]}/.raftfs" "$CLUSTER_DIR/copy"
M=${MNT[1]}
must chmod 755 "$CLUSTER_DIR"
must run mkdir -m 755 "$M/many" "$M/private"
must run touch "$M"/many/a-name-that-fills-pages-{1..400}
for name in a@b secret denied private/f; do
	must ctl 1 set "/$name" "old $name"
done
must run chmod 700 "$M/secret" "$M/private"
must run setfacl -m u:65534:- "$M/denied"
must run dd if=/dev/urandom of="$M/sparse" bs=32K seek=8 count=1 status=none
must run install -m 755 /bin/true "$M/plain"
must run install -m 4755 /bin/true "$M/setuid"
names=$(run ls "$M/many")
old=$(end_version) || exit 1
OLD=$M/.raftfs/history/$old
must wait_for 5 is_after "$EPOCHSECONDS"
time=$(TZ=UTC-2 date -Iseconds)
must run chmod 755 "$M/secret" "$M/private"
must run rm "$M/denied" "$M"/many/*[1-5]
must run touch "$M/many/new"
must run dd if=/dev/urandom of="$M/sparse" bs=32K count=1 conv=notrunc status=none
must ctl 1 set /a@b newer
must wait_for 5 is_after "$EPOCHSECONDS"
within=$(date -Iseconds)
must run touch "$M/many/new"
end_version >/dev/null
must run rm "$M/a@b"

note "the commands"
answers 0 "$old  20*Z  0644 * 8  file* 6  file*deleted (current)" ctl 1 history /a@b
ctl 1 history --json /a@b | python3 -m json.tool | grep -q '"size": 8' || fail "bad JSON"
answers 0 'old a@b' ctl 1 show "/a@b@$old"
answers 0 'old a@b' ctl 1 show "/a@b@$time"
answers 2 'expected PATH@VERSION' ctl 1 show /a@b
answers 2 'expected PATH@VERSION' ctl 1 restore /many
for command in show restore; do
	answers 1 'No data available (the history reaches from 20' ctl 1 "$command" /a@b@yesterday
done
answers 1 'the history reaches from' ctl 1 show /a@b@2999-01-01
answers 1 'did not exist then' ctl 1 show "/many/new@$old"
gap="the last version before that time is $old of 20*Z, which lacks a change made at 20"
answers 0 "warning: $gap*old a@b" ctl 1 show "/a@b@$within"
answers 1 "$gap" ctl 1 show "/many/new@$within"
answers 1 'Is a directory' ctl 1 show "/many@$old"
answers 1 'No such file' ctl 1 history /never
answers 1 'No such file' ctl 1 forget /never
must run ln -s private "$M/next"
must run mv "$M/next" "$M/cur"
for command in history forget show restore; do
	[[ $command = show || $command = restore ]] && path=/cur/f@$old || path=/cur/f
	answers 1 'links in the path are not followed' ctl 1 "$command" "$path"
done
answers 0 'links in the path are not followed' ctl 1 log /cur/f
answers 2 "bad --history-days 'x'" ctl 1 limits --history-days x
answers 2 "bad --history-days '36h': expected whole days" ctl 1 limits --history-days 36h
answers 0 'history-days: 14' ctl 1 limits --history-days 2w

note "the directory"
must test "$(run ls "$OLD/many")" = "$names"
answers 0 'old a@b' run cat "$M/.raftfs/history/$time/a@b"
answers 0 'old a@b' run cat "$M"/.raftfs/history/*/a@b
answers 0 'old a@b' nobody cat "$OLD/a@b"
for name in secret denied private/f; do
	answers 1 'Permission denied' nobody cat "$OLD/$name"
done
answers 0 262144 run python3 -c 'import os; print(os.lseek(0, 0, os.SEEK_DATA))' <"$OLD/sparse"
must run "$OLD/plain"
answers 126 'Permission denied' run "$OLD/setuid"
for change in rm touch 'chmod 0' 'truncate -s 0' 'setfacl -m u:1:r'; do
	# shellcheck disable=SC2086 # a command with its options
	answers 1 '' run $change "$OLD/secret"
done
answers 1 'not permitted' run ln "$OLD/secret" "$M/link"

note "an open version survives its daemon"
exec 5<"$OLD/a@b" 6<"$OLD/denied"
daemon_kill9 1
daemon_returns 1
answers 0 'old a@b' run cat <&5

note "forgetting"
answers 0 'Forgot * old version*backups' ctl 1 forget /denied
answers 1 'Stale file handle' run cat <&6
exec 5<&- 6<&-
answers 1 'forgotten' ctl 1 show "/denied@$old"
answers 0 'not kept' ctl 1 history /denied
answers 0 'still exists' ctl 1 forget /many
must test "$(run ls "$OLD/many")" = "$(grep -v '[1-5]$' <<<"$names")"
answers 0 'old a@b' ctl 1 show "/a@b@$old"

note "apply makes a version, which cannot be forgotten while it is in use"
must mkdir "$CLUSTER_DIR/empty"
must ctl 1 set /private/f 'just before'
exec 5<"$M/private"
must ctl 1 apply "$CLUSTER_DIR/empty" /private
answers 0 'just before' ctl 1 show "/private/f@$(($(end_version) - 1))"
answers 1 'not yet removed' ctl 1 forget /private
exec 5<&-

note "restore says what it has used"
answers 0 "warning: $gap*Restored /secret from version $old of 20" ctl 1 restore "/secret@$within"

note "apply tells how to undo it"
names=$(run ls "$M")
said=$(ctl 1 apply "$CLUSTER_DIR/empty" /)
answers 0 'Replaced /, which had 7 names and now has 0. To undo*: raftfsctl restore /@' echo "$said"
must ctl 1 restore "${said##* }"
must test "$(run ls "$M")" = "$names"
answers 0 "Created /it's." ctl 1 apply "$CLUSTER_DIR/empty" "/it's"
answers 0 "restore \$'/it?'s'@" ctl 1 apply "$CLUSTER_DIR/empty" "/it's"

note "restore leaves out what lies too deep, unless that would delete it"
must run mkdir -p "$M/odd/deep/$(printf 'd/%.0s' {1..256})"
must ctl 1 set /odd/plain old
old=$(end_version) || exit 1
must ctl 1 set /odd/plain new
answers 1 'too long (deep/d/d*: move that away*; nothing was changed' ctl 1 restore "/odd@$old"
answers 0 new ctl 1 get /odd/plain
must run mv "$M/odd/deep" "$M/away"
answers 3 'left out 1 file where directories nest too deeply: deep/d/d' ctl 1 restore "/odd@$old"
answers 0 old ctl 1 get /odd/plain

note "restore names a file that the limits do not allow"
must run mkdir "$M/full"
must run dd if=/dev/urandom of="$M/full/large" bs=1M count=2 status=none
old=$(end_version) || exit 1
must run chmod 600 "$M/full/large"
must ctl 1 limits --max-file 1M >/dev/null
answers 1 'large (large: see raftfsctl limits); nothing was changed' ctl 1 restore "/full@$old"

note "turning it off"
answers 0 'history-bytes: 819.2 MiB' ctl 1 limits --history-days 0 --history-versions 5 \
	--history-bytes auto --history-interval 1m
answers 1 'turned off' ctl 1 show "/a@b@$old"
answers 0 'does not have the old content' ctl 1 apply "$CLUSTER_DIR/empty" /private
must wait_for 30 history_is_empty
