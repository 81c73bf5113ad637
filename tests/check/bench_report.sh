#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# bench_report.sh - the benchmark draws the right conclusions from given values.
set -u
cd "$(dirname "$0")/../.." || exit 1
scratch=$(mktemp -d "${TMPDIR:-/tmp}/raftfs-test.XXXXXX") || exit 1
trap 'rm -rf "$scratch"' EXIT
export BENCH_DIR=$scratch LIST_FILES=10 TREE_FILES=2000
. tests/bench/rounds.sh

given() { # NAME: reads lines "SYSTEM FIGURE VALUE...", with one value a round
	describe_run "$1" >"$scratch/$1"
	awk '{ for (i = 3; i <= NF; i++) print i - 2, $1, $2, $i }' >>"$scratch/$1"
}
says() { # TEXT
	[[ $output == *"$1"* ]] && return
	printf '%s\nFAILED: the report does not say: %s\n' "$output" "$1"
	exit 1
}

given results <<'END'
floor commit.p50 100 200 400
leader overwrite.p50 150 500 600
follower overwrite.p50 250 500 1000
leader create-many.rate 4999
leader overwrite-many.rate 6000
leader stat.p50 1
follower seen-new-stale 0 0.5 0
follower list-first 5
leader tar 300
leader tar.changes 2000
END
output=$(report show "$scratch/results" | tr -s ' ')
says '| overwrite (µs) | | 500 ±45% | 500 ±75% |'
# The ratio of the medians would be 2.5.
says '| leader | ≤ 1.6 x bare commit | held: 1.5 | ≤ 1.3 x bare commit | missed: 1.5 |'
says '| follower | ≤ 2.4 x bare commit | missed: 2.5 |'
says '| ≥ 5,000 /s | missed: 4,999 |'
says '| ≥ 6,000 /s | held: 6,000 |'
says '| stat, hot | leader | ≤ 1.5 x local | not judged |'
says '| ≤ 0 % | missed: 0.5 |'
says '| ≤ 1,000 ms | not judged: 5 |'
says '| tar x, 2,000 files | leader | ≤ 1.6 x bare commit a change | held: 1.5 |'
says 'Targets: 3 held, 3 missed, 2 not judged'

given old <<'END'
leader overwrite.p50 100 100 100 100
leader create.p50 100 100 100 100
leader append.p50 100 100 100 100
leader read.p50 100 100 100 100
leader stat.p50 100
follower overwrite-many.rate 100 100 100 100
END
given new <<'END'
leader overwrite.p50 120 120 120 120
leader create.p50 105 105 105 105
leader append.p50 90 150 150 150
leader read.p50 50 50 50 50
leader stat.p50 200
follower overwrite-many.rate 80 80 80 80
END
output=$(report compare "$scratch/old" "$scratch/new")
says 'slower: overwrite (µs), leader: from 100 ±0% to 120 ±0%'
says 'slower: overwrites, 32 threads (/s), follower'
says 'Of 6 figures: 2 slower, 2 perhaps slower, 1 faster.'
