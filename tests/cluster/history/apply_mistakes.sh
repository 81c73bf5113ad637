#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# apply_mistakes.sh - apply and restore do not destroy anything for good without saying so.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

fill() { must ctl 1 apply full /app >/dev/null 2>&1; }

the_undo_names_what_it_lacks() {
	replies 0 'Replaced /app, *@+([0-9])' ctl 1 apply full /app
	mentions 0 'cannot bring back 1 file: /app/sub/large' ctl 1 apply edited /app
	mentions 0 'cannot bring back 1 file: /app/sub/large' ctl 1 apply small /app
	must in_time dd if=/dev/urandom of="$M/app/medium" bs=1M count=1 status=none
	must ctl 1 limits --history-bytes 1M >/dev/null
	mentions 0 'the history is too small' ctl 1 apply small /app
	must ctl 1 limits --history-bytes auto >/dev/null
}

a_directory_that_cannot_be_applied_twice_gets_a_warning() {
	mkdir -p site/wide && touch site/wide/{1..1025}
	mentions 0 'has 1025 names, so the next apply*1024*subdirectory' ctl 1 apply site/wide /wide
	replies 0 'Created /site.' ctl 1 apply site /site
	replies 0 'Replaced /site*' ctl 1 apply site /site
}

cluster_begin 1
cluster_start
M=${MNT[1]}
cd "$CLUSTER_DIR" && mkdir small || exit 1
echo 1 >small/a
cp -a small full && mkdir full/sub && head -c 2M /dev/urandom >full/sub/large
cp -a full edited && echo edited | dd of=edited/sub/large bs=1K seek=2047 conv=notrunc status=none
for promise in the_undo_names_what_it_lacks \
	a_directory_that_cannot_be_applied_twice_gets_a_warning; do
	note "$promise"
	fill
	"$promise"
done
