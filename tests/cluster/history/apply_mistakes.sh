#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# apply_mistakes.sh - apply and restore do not destroy anything for good unless that is confirmed.
# The history is too small for the file full/sub/large.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/history.sh

fill() { must ctl 1 apply --yes full /app >/dev/null 2>&1; }
answer() { # ANSWER LINE: runs the line on a terminal; an empty answer is Ctrl-D
	printf %b "${1:+$1\n}" | SHELL=$BASH in_time script -qec "$2" /dev/null
}
typed() { answer "$1" "$CTL ${*:2}"; } # ANSWER ARGUMENT...
is_intact() { must in_time diff -r full "$M/app"; }

a_person_is_asked_before_a_loss() {
	local reply
	for reply in n '' yesterday; do
		mentions 1 'cannot bring back*/app/sub/large*nothing was changed' \
			typed "$reply" apply small /app
	done
	mentions 1 /app/sub/large typed n apply edited /app/ '&>/dev/null'
	mentions 1 'whole tree' typed n apply small "$M/"
	mentions 1 'whole tree' typed n apply small /app/..
	is_intact
	mentions 0 'Nothing to change' typed '' apply full /app
	mentions 0 'Continue?*Replaced*does not have all' typed y apply small /app
	mentions 0 Replaced typed '' apply full/sub /app
	mentions 0 Replaced typed '' apply --yes small /app
}

a_script_is_refused_unless_it_confirms() {
	local refusal='1 file that the history cannot bring back: /app/sub/large; --yes'
	mentions 1 "$refusal" ctl 1 apply small /app <<<y
	mentions 1 "$refusal" typed y apply small /app '</dev/null'
	is_intact
	RAFTFS_YES=1 mentions 0 'warning: replaced or removed 1 file*/app/sub/large' \
		ctl 1 apply small /app
	fill
	must ctl 1 limits --history-days 0 >/dev/null
	mentions 0 'does not have the old content' ctl 1 apply small /app
	must ctl 1 limits --history-days 30 >/dev/null
}

silence_is_no() {
	local said
	[ -n "${LONG:-}" ] || return 0
	mkfifo keyboard && exec 3<>keyboard
	said=$(SHELL=$BASH at_length script -qec "$CTL apply small /app" /dev/null <&3) &&
		fail "$said"
	exec 3<&-
	[[ $said == *Continue*'nothing was changed'* ]] || fail "$said"
	is_intact
}

restore_asks_too() {
	local before
	must ctl 1 apply --yes small /app >/dev/null 2>&1
	before=$(ctl 1 apply full /app)
	mentions 1 'cannot bring back*/app/sub/large' typed n restore "${before##* }"
	mentions 1 'whole tree' typed n restore "/@${before##*@}"
	mentions 1 'cannot bring back*/app/sub/large' ctl 1 restore "${before##* }"
	mentions 0 $'remove /app/sub/\nremove /app/sub/large (no undo)\nDry run*2 to remove.' \
		ctl 1 restore --dry-run "${before##* }"
	is_intact
	mentions 0 Restored typed y restore "${before##* }"
	must in_time diff -r small "$M/app"
}

a_dry_run_lists_the_differences() {
	cp -a edited next && chmod 700 next/sub && mv next/a next/$'\e' && ln -s a next/link
	must test "$(ctl 1 apply --dry-run next/ /app 2>/dev/null)" = 'add    /app/\033
remove /app/a
add    /app/link
change /app/sub/
change /app/sub/large (no undo)
Dry run: 2 to add, 2 to change, 1 to remove.'
	is_intact
	must ctl 1 apply --yes next /app >/dev/null 2>&1
	replies 0 'Dry run: 0 to add, 0 to change, 0 to remove.' ctl 1 apply --dry-run next /app
	ln -sf b next/link
	replies 0 $'change /app/link\nDry run*' ctl 1 apply --dry-run next /app
	replies 0 $'add    /new/\nadd    /new/a\nDry run*' ctl 1 apply --dry-run small /new
	mentions 1 'above it must exist' ctl 1 apply --dry-run small /new/below
	mentions 1 'Not a directory' ctl 1 apply --dry-run small /app/link
	mentions 1 'missing: No such file' ctl 1 apply --dry-run missing /app
	mkfifo next/fifo
	mentions 1 'next/fifo: *only files' ctl 1 apply --dry-run next /app
}

poke() { # MEBIBYTE TEXT: writes into the sparse file
	printf %b "$2" | dd of=sparse/image bs=1M seek="$1" conv=notrunc status=none
}
changes() { mentions 0 " $1 to change" ctl 1 apply --dry-run sparse /sparse; } # COUNT

# Reading these holes would outlast the deadline.
a_comparison_skips_holes() {
	local at
	mkdir sparse && must truncate -s 1T sparse/{image,empty}
	poke 500000 x
	must ctl 1 apply sparse /sparse
	changes 0
	mentions 0 'Nothing to change' ctl 1 apply sparse /sparse
	for at in 0 500001 1048575; do
		poke "$at" '\0x' && changes 1
		poke "$at" '\0\0' && changes 0
	done
	truncate -s 0 sparse/image && truncate -s 1T sparse/image
	changes 1
	must in_time rm -r "$M/sparse"
}

the_undo_works_for_any_spelling_of_the_path() {
	local path said
	mkdir -p nested/x && echo old >nested/file && ln -s x nested/link
	must ctl 1 apply nested /d
	for path in /d/x/.. /d/. /../d/x/../../d/ //d// "$M/d/./"; do
		said=$(ctl 1 apply small "$path") || fail "no apply to $path"
		must in_time diff -r small "$M/d"
		must in_time env PATH="${RAFTFSCTL%/*}:$PATH" bash -c "${said#*To undo: }"
		must in_time diff -r nested "$M/d"
	done
	for path in /d/{missing,file,link}/..; do
		mentions 1 'nothing was changed' ctl 1 apply small "$path"
	done
	replies 0 'Created /d/....' ctl 1 apply small /d/x/../...
	replies 0 'Nothing to change in /app.' ctl 1 apply full /app/sub/..
}

cluster_begin 1
cluster_start
must ctl 1 limits --history-bytes 1M >/dev/null
M=${MNT[1]}
CTL="$RAFTFSCTL --data ${DATA[1]}"
cd "$CLUSTER_DIR" && mkdir small || exit 1
echo 1 >small/a
cp -a small full && mkdir full/sub && head -c 2M /dev/urandom >full/sub/large
cp -a full edited && echo edited | dd of=edited/sub/large bs=1K seek=2047 conv=notrunc status=none
for promise in a_person_is_asked_before_a_loss a_script_is_refused_unless_it_confirms \
	silence_is_no restore_asks_too a_dry_run_lists_the_differences a_comparison_skips_holes \
	the_undo_works_for_any_spelling_of_the_path; do
	note "$promise"
	fill
	"$promise"
done
