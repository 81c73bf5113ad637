#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# bench_report.sh - the benchmark draws the right conclusions from given values.
set -u
cd "$(dirname "$0")/../.." || exit 1
scratch=$(mktemp -d "${TMPDIR:-/tmp}/raftfs-test.XXXXXX") || exit 1
trap 'rm -rf "$scratch"' EXIT
export BENCH_DIR=$scratch WALK_FILES=10 GITEA=''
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
floor overwrite.p50 100 200 400 100 100
leader overwrite.p50 150 500 600 150 500
follower overwrite.p50 250 500 1000 250 250
leader overwrite-many.rate 6000
etcd overwrite-many.rate 6000
leader create.p50 1
follower seen-new-stale 0 0.5 0 0 0
leader walk-stat.requests 5
local slow-wal-insert 2000 2000 2000 2000 2000
leader slow-wal-insert 5000 5000 5000 4000 6000
leader wal-insert.commits 2 2 2 2 2
leader slow-gitea-page.commits 0
glusterfs read.p50 57
floor round-trip-20ms.p50 20500
leader apply-20ms 1230000
leader cp.commits 11
END
# Only the bare commit of the same turn is the unit of a job.
cat >>"$scratch/results" <<'END'
1.append.1 floor commit.p50 1
1.tree.1 floor commit.p50 100
1.tree.1 leader tar 1400
1.tree.2 floor commit.p50 1000
1.tree.2 leader tar 12000
END
output=$(report show "$scratch/results" | tr -s ' ')
says '| overwrite (µs) | 100 ±150% | 500 ±45% | 250 ±150% |'
# The ratio of the medians would be 5.
says '| overwrite (µs) | leader | 1.5 ±117% | x floor |'
says '| overwrite (µs) | follower | 2.5 ±0% | x floor |'
says "| 1 | x etcd's puts |"
says '| slow disk: SQLite, WAL, a transaction | leader | ≤ 2.5 x local | 2.5 ±20% | held |'
says '| ≤ 1.2 commits | 2 ±0% | missed |'
says '| Gitea, the page of issues | leader | ≤ 0 commits | 0 | perhaps held |'
says '| 57\* |'
says '\* With its defaults, GlusterFS can show the old content'
says '| ≤ 10 commits | 11 | perhaps missed |'
says '| ≤ 0 % | 0.5 | missed |'
says '| ≤ 1.03 requests | 5 | not judged |'
says '| tar x, a file (µs) | leader | 13 | bare commits |'
says '| 20 ms: apply of 1,000 files | leader | 1,230 | 60 |'
says '| ≤ 60 round trips | 60 | perhaps held |'
says 'Targets: 1 held, 2 missed, 1 not judged, 14 not measured, 2 perhaps held, 1 perhaps missed.'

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
says 'Of the 11 figures under "Ratios": 3 compared, 1 slower.'
says 'Of 6 figures: 2 slower, 2 perhaps slower, 1 faster.'
