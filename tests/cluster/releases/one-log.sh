#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# no mount
# one-log.sh - the last release and this program apply the same log with the same
# results: the same state and the same answers. The level rises from 1 to the
# newest that the release knows. Either program writes such a log in turn.
#
# Variables: SEEDS (1, 3, 5 and 7; the long half: 40 others) and COUNT entries (3000).
set -u
cd "$(dirname "$0")/../../.." || exit 1

new=${BUILD:-build}/tests/tools/replay
[ -z "${LONG:-}" ] || SEEDS=${SEEDS:-$(seq 9 2 87)} COUNT=${COUNT:-6000}
work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT

compare() { # WHAT: both programs play $work/log
	"$new" play <"$work/log" >"$work/new" || exit 1
	"$old/replay" play <"$work/log" >"$work/old" || exit 1
	[ "$(wc -l <"$work/new")" -ge 6 ] || {
		echo "$1: only $(wc -l <"$work/new") states were compared"
		exit 1
	}
	cmp -s "$work/old" "$work/new" || {
		echo "$1: the states differ; index, hash of the state, of the answers:"
		diff "$work/old" "$work/new" | grep -m 1 '^<'
		diff "$work/old" "$work/new" | grep -m 1 '^>'
		exit 1
	}
	echo "$1: $(tail -n 1 "$work/new"), the same state and answers"
}

old=$(tests/lib/sh/released.sh) || { rc=$?; echo "$old"; exit "$rc"; }
level=$(grep -oP 'LEVEL_NEWEST = \K\d+' "$old/source/raft/configuration/level.h")
maker=$new next=$old/replay
for seed in ${SEEDS:-1 3 5 7}; do
	"$maker" make "$seed" "${COUNT:-3000}" "$level" >"$work/log" || exit 1
	compare "seed $seed, written by $maker"
	last=$maker maker=$next next=$last
done
