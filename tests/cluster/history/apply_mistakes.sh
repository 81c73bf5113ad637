#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# apply_mistakes.sh - apply and restore do not destroy anything for good without saying so.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/history.sh

fill() { must ctl 1 apply full /app >/dev/null 2>&1; }
answer() { # ANSWER LINE: runs the line on a terminal; an empty answer is Ctrl-D
	printf %b "${1:+$1\n}" | SHELL=$BASH in_time script -qec "$2" /dev/null
}
as_job() { answer "$1" "set -m; $2; exit \$?"; } # ANSWER LINE
typed() { as_job "$1" "$CTL ${*:2}"; } # ANSWER ARGUMENT...
is_intact() { must in_time diff -r full "$M/app"; }

a_person_is_asked_before_a_loss() {
	local reply
	for reply in n '' yesterday; do
		mentions 1 'cannot bring back*/app/sub/large*nothing was changed' \
			typed "$reply" apply small /app
	done
	mentions 1 /app/sub/large typed n apply edited /app/ '</dev/null &>/dev/null'
	mentions 1 'whole tree' typed n apply small "$M/"
	mentions 1 'whole tree' typed n apply small /app/..
	is_intact
	mentions 0 Replaced typed '' apply full /app
	mentions 0 'Continue?*Replaced' typed y apply small /app
	mentions 0 Replaced typed '' apply full/sub /app
	mentions 0 Replaced typed '' apply --yes small /app
	must ctl 1 limits --history-days 0 >/dev/null
	mentions 1 'turned off*/app/a' typed n apply full/sub /app
	must ctl 1 limits --history-days 30 >/dev/null
}

# Copies of timeout(1) and script(1) play sudo without and with a terminal of its own.
a_script_is_not_asked_with_or_without_sudo() {
	local line apply="$CTL apply small /app"
	must install -D "$(type -P timeout)" plain/sudo
	must install -D "$(type -P script)" pty/sudo
	for line in "$apply" "plain/sudo --foreground $DEADLINE $apply" \
		"pty/sudo -qec 'exec $apply' /dev/null </dev/null"; do
		mentions 1 'Continue?' as_job '' "$line"
		replies 0 '!(*Continue*)' answer '' "$line; exit \$?"
		must in_time diff -r small "$M/app"
		fill
	done
}

restore_asks_too() {
	local before
	must ctl 1 apply small /app >/dev/null 2>&1
	before=$(ctl 1 apply full /app)
	mentions 1 'cannot bring back*/app/sub/large' typed n restore "${before##* }"
	is_intact
	mentions 0 Restored typed '' restore --yes "${before##* }"
	fill
	must ctl 1 mkdir /other
	before=$(ctl 1 apply small /other)
	must ctl 1 set /app/a changed
	mentions 0 Restored typed '' restore "/@${before##*@}"
	is_intact
}

# A user's rewrites push a name out of the history. Any name may then have existed in that
# version of the directory, but the restore removes the new ones all the same.
restore_asks_if_the_old_directory_is_incomplete() {
	local version
	must ctl 1 limits --history-bytes 100k >/dev/null
	must in_time mkdir "$M/shared"
	must in_time install -o 1234 small/a "$M/shared/gone"
	must in_time install -o 1234 small/a "$M/busy"
	version=$(end_version) || exit 1
	must ctl 1 rm /shared/gone
	for _ in {1..6}; do
		must in_time dd if=/dev/urandom of="$M/busy" bs=32k count=1 status=none
		end_version >/dev/null
	done
	mentions 0 '(incomplete)' in_time ls "$M/.raftfs/history/$version/shared"
	must in_time cp -r full/sub full/sub/large "$M/shared"
	mentions 1 '2 files*/shared/large*/shared/sub/large' typed n restore "/shared@$version"
	must ctl 1 limits --history-bytes auto >/dev/null
}

a_dry_run_lists_the_differences() {
	cp -a edited next && chmod 700 next/sub && mv next/a next/$'\e' && ln -s a next/link
	must test "$(ctl 1 apply --dry-run next/ /app)" = 'add    /app/\033
remove /app/a
add    /app/link
change /app/sub/
change /app/sub/large (no undo)
Dry run: 2 to add, 2 to change, 1 to remove.'
	is_intact
	must ctl 1 apply next /app >/dev/null 2>&1
	replies 0 'Dry run: 0 to add, 0 to change, 0 to remove.' ctl 1 apply --dry-run next /app
	ln -sf b next/link
	replies 0 $'change /app/link\nDry run*' ctl 1 apply --dry-run next /app
	replies 0 $'add    /new/\nadd    /new/a\nDry run*' ctl 1 apply --dry-run small /new
	mentions 1 'above it must exist' ctl 1 apply --dry-run small /new/below
	mentions 1 'not a directory' ctl 1 apply --dry-run small /app/link
	mentions 1 'missing: No such file' ctl 1 apply --dry-run missing /app
	mkfifo next/fifo
	mentions 1 'next/fifo: only files' ctl 1 apply --dry-run next /app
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
	mentions 0 Replaced typed '' apply sparse /sparse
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
		must ctl 1 restore "${said##* }"
		must in_time diff -r nested "$M/d"
	done
	for path in /d/{missing,file,link}/..; do
		mentions 1 'nothing was changed' ctl 1 apply small "$path"
	done
	replies 0 'Created /d/....' ctl 1 apply small /d/x/../...
	replies 0 'Replaced /app, *@+([0-9])' ctl 1 apply full /app/sub/..
}

the_undo_names_what_it_lacks() {
	replies 0 'Replaced /app, *@+([0-9])' ctl 1 apply full /app
	mentions 0 'cannot bring back 1 file: /app/sub/large' ctl 1 apply edited /app
	mentions 0 'cannot bring back 1 file: /app/sub/large' ctl 1 apply small /app
	must in_time dd if=/dev/urandom of="$M/app/medium" bs=1M count=1 status=none
	must ctl 1 limits --history-bytes 1M >/dev/null
	mentions 0 'the history is too small' ctl 1 apply small /app
	must ctl 1 limits --history-bytes auto >/dev/null
}

# Replaced files enter the history when they are freed, which the open directory delays.
two_applies_share_the_history() {
	mkdir -p half/sub && head -c 5M /dev/urandom | split -b 1M - half/sub/
	must ctl 1 limits --history-bytes 12M >/dev/null
	must ctl 1 apply half /first && must ctl 1 apply half /second
	exec 3<"$M/first/sub"
	mentions 0 Replaced typed '' apply small /first
	mentions 1 'too small*/second/sub/aa' typed n apply small /second
	mentions 0 'the history is too small' ctl 1 apply small /second
	exec 3<&-
	must ctl 1 limits --history-bytes auto >/dev/null
}

a_directory_that_cannot_be_applied_twice_gets_a_warning() {
	mkdir -p site/wide && touch site/wide/{1..1025}
	mentions 0 'has 1025 names, so the next apply*1024*subdirectory' ctl 1 apply site/wide /wide
	mentions 1 'would be refused*1024' ctl 1 apply --dry-run site/wide /wide
	replies 0 'Created /site.' ctl 1 apply site /site
	replies 0 'Replaced /site*' ctl 1 apply site /site
	replies 0 'Dry run*' ctl 1 apply --dry-run full /app # with many names still to be freed
}

cluster_begin 1
cluster_start
M=${MNT[1]}
CTL="$RAFTFSCTL --data ${DATA[1]}"
cd "$CLUSTER_DIR" && mkdir small || exit 1
echo 1 >small/a
cp -a small full && mkdir full/sub && head -c 2M /dev/urandom >full/sub/large
cp -a full edited && echo edited | dd of=edited/sub/large bs=1K seek=2047 conv=notrunc status=none
for promise in restore_asks_if_the_old_directory_is_incomplete \
	a_person_is_asked_before_a_loss a_script_is_not_asked_with_or_without_sudo \
	restore_asks_too a_dry_run_lists_the_differences the_undo_names_what_it_lacks \
	a_comparison_skips_holes the_undo_works_for_any_spelling_of_the_path \
	two_applies_share_the_history a_directory_that_cannot_be_applied_twice_gets_a_warning; do
	note "$promise"
	fill
	"$promise"
done
