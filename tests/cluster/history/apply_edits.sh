#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# apply_edits.sh - apply and restore change only what differs, in few commits, and two at once
# never mix their files.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

fill() { # DIRECTORY COUNT TEXT: two subdirectories with so many files each
	must python3 -c '
import os, sys
top, count, text = sys.argv[1:]
for d in "ab":
    os.makedirs(f"{top}/{d}", exist_ok=True)
    for n in range(int(count)):
        open(f"{top}/{d}/{n}", "w").write(text)' "$@"
}
apply() { must at_length "$RAFTFSCTL" --data "${DATA[1]}" apply "$@" >/dev/null; }
inodes_in() { (cd "$1" && in_time find . -printf '%p %i\n' | sort); }

# The cluster has a few commits of its own, for purges and verification. So a command that must
# take none runs five times, and copy_test.c has the exact numbers.
an_unchanged_apply_takes_no_commit_and_one_changed_file_few() {
	local before inodes event undo
	fill site "$COUNT" old
	apply site /site
	inodes=$(inodes_in "$M/site") event=$(ctl 1 log --count 1) before=$(status_of 1 commit)
	for _ in {1..5}; do apply site /site; done
	must test "$(status_of 1 commit)" -lt $((before + 5)) -a "$(ctl 1 log --count 1)" = "$event"
	before=$(status_of 1 commit)
	echo new >site/b/7
	chmod 700 site/a
	undo=$(ctl 1 apply site /site) || fail "no apply"
	must test "$(status_of 1 commit)" -le $((before + 5))
	must test "$(inodes_in "$M/site" | grep -v '^./b/7 ')" = "$(grep -v '^./b/7 ' <<<"$inodes")"
	must test "$(in_time cat "$M/site/b/7") $(in_time stat -c %a "$M/site/a")" = 'new 700'
	must test "$(ctl 1 log --count 2 | grep -c ' /site/b/7\| /site/a')" = 2
	mentions 0 'Restored /site from*To undo' ctl 1 restore "${undo##* }"
	must test "$(in_time cat "$M/site/b/7") $(in_time stat -c %a "$M/site/a")" = 'old 755'
	before=$(status_of 1 commit)
	for _ in {1..5}; do mentions 0 'Nothing to change' ctl 1 restore "${undo##* }"; done
	must test "$(status_of 1 commit)" -lt $((before + 5))
}

a_wide_directory_is_changed_in_place() {
	local inode term
	mkdir wide && must ctl 1 mkdir /wide
	inode=$(in_time stat -c %i "$M/wide") term=$(status_of 1 term)
	(cd wide && seq $((2 * COUNT)) | xargs touch)
	apply wide /wide
	chmod -R g+w wide
	apply wide /wide
	must test "$(in_time find "$M/wide" -type f -perm -g+w | wc -l)" = $((2 * COUNT))
	must test "$(in_time stat -c %i "$M/wide")" = "$inode" -a "$(status_of 1 term)" = "$term"
}

# Each source differs from the first content in another file, so their edits do not overlap.
two_applies_at_once_never_mix() {
	local round n pids
	fill base 3 old
	for n in 1 2 3; do
		cp -r base "from$n" && echo new >"from$n/a/$((n - 1))"
	done
	for round in {1..10}; do
		apply base /both
		pids=()
		for n in 1 2 3; do
			ctl "$n" apply "from$n" /both >/dev/null &
			pids+=($!)
		done
		for n in "${pids[@]}"; do must wait "$n"; done
		[ "$(in_time cat "$M"/both/a/* | grep -c new)" = 1 ] ||
			fail "round $round: $(in_time grep -r . "$M/both/a")"
	done
}

forget_finds_what_a_removed_directory_held() {
	local undo
	fill secret 1 secret && mkdir -p nothing
	apply secret /secret
	undo=$(ctl 1 apply nothing /secret) || fail "no apply"
	replies 0 secret ctl 1 show "/secret/a/0@${undo##*@}"
	must wait_for ctl 1 forget /secret/a/0
	mentions 1 'No data available' ctl 1 show "/secret/a/0@${undo##*@}"
	replies 0 secret ctl 1 show "/secret/b/0@${undo##*@}"
}

COUNT=600
[ -z "${LONG:-}" ] || COUNT=10000
umask 022
cluster_begin 3
cluster_start
M=${MNT[2]}
cd "$CLUSTER_DIR" || exit 1
for promise in an_unchanged_apply_takes_no_commit_and_one_changed_file_few \
	two_applies_at_once_never_mix a_wide_directory_is_changed_in_place \
	${LONG:+forget_finds_what_a_removed_directory_held}; do
	note "$promise"
	"$promise"
done
