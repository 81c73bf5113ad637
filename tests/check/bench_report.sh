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
report_has() { # TEXT
	[[ $output == *"$1"* ]] && return
	printf '%s\nFAILED: the report does not say: %s\n' "$output" "$1"
	exit 1
}
report_lacks() { # TEXT
	[[ $output != *"$1"* ]] && return
	printf '%s\nFAILED: the report says: %s\n' "$output" "$1"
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
report_has '| overwrite (µs) | 100 ±150% | 500 ±45% | 250 ±150% |'
# The ratio of the medians would be 5.
report_has '| overwrite (µs) | leader | 1.5 ±117% | x floor |'
report_has '| overwrite (µs) | follower | 2.5 ±0% | x floor |'
report_has "| 1 | x etcd's puts |"
report_has '| slow disk: SQLite, WAL, one row, no checkpoint | leader | ≤ 2.5 x local |'\
' 2.5 ±20% | held |'
report_has '| ≤ 1.2 commits | 2 ±0% | missed |'
report_has '| Gitea, the page of issues | leader | ≤ 0 commits | 0 | perhaps held |'
report_has '| 57\* |'
report_has '\* With its defaults, GlusterFS can show the old content'
report_has '| ≤ 10 commits | 11 | perhaps missed |'
report_has '| ≤ 0 % | 0.5 | missed |'
report_has '| ≤ 1.03 requests | 5 | not judged |'
report_has '| tar x, a file (µs) | leader | 13 | bare commits |'
report_has '| 20 ms: apply of 1,000 files | leader | 1,230 | 60 |'
report_has '| ≤ 60 round trips | 60 | perhaps held |'
report_has 'Targets: 1 held, 2 missed, 1 not judged, 19 not measured,'\
' 2 perhaps held, 1 perhaps missed.'

given results <<'END'
leader large-dsync 40
glusterfs large-dsync 50
leader flock.p50 900
glusterfs flock.p50 1000
follower link-write 10
glusterfs link-write 5
leader slow-overwrite.messages 7.8
leader slow-overwrite.p50 1040
etcd slow-overwrite.p50 1000
leader slow-overwrite-synced.p50 610
glusterfs slow-overwrite-synced.p50 1000
leader slow-overwrite-many.rate 940
etcd slow-overwrite-many.rate 1000
END
output=$(report show "$scratch/results" >/dev/null && tr -s ' ' <"$scratch/report.md")
report_has '| 40 | 50 | flushes and compactions compete with the log for the disk |'
report_has '| 900 | 1,000† | |'
report_has '| 16 MiB write + fsync (MiB/s) | 10 | 5 |'
report_has '| 100 Mbit/s: 16 MiB write + fsync (MiB/s) | follower | 2 | x GlusterFS |'
report_has '| ≤ 5 messages | 7.8 | perhaps missed |'
report_has '| ≤ 1.1 x etcd | 1.04 | perhaps held |'
report_has '| ≤ 0.6 x GlusterFS | 0.61 | perhaps missed |'
report_has '| ≥ 0.95 x etcd | 0.94 | perhaps missed |'

given results <<'END'
leader slow-tar 18449
local slow-tar 140
glusterfs slow-tar 15000
leader slow-overwrite-many-synced.rate 2000
floor slow-fdatasync.p50 2300
leader slow-wal-mean 30000 40000 50000
glusterfs slow-wal-mean 20000 30000 90000
local slow-overwrite-many-synced.rate 1000 5000 6000
moosefs slow-wal-mean 8000
leader slow-overwrite-synced.p50 2900 4000 5000
local slow-overwrite-synced.p50 2700
moosefs slow-read.p50 300
END
echo '# peer GlusterFS 10.3' >>"$scratch/results"
cp --parents README.md docs/performance.md tests/bench/figures.md "$scratch"
report show "$scratch/results" "$scratch" >"$scratch/output"
output=$(<"$scratch/output")
report_has 'Left out: slow disk: overwrite + fsync (µs): raftfs leader 4,000 ±26%'
report_has 'Only the best round: slow disk: SQLite, WAL, ten rows, with checkpoints (µs): GlusterFS'
output=$(tr -s ' ' <"$scratch/docs/performance.md")
report_has 'with checkpoints (µs) | | 40,000 | 8,000† | ≥ 20,000 |'
report_has '| overwrites + fsync, 32 threads (/s) | ≤ 6,000 | 2,000 |'
report_has '| open + read + close, hot (µs) | | | 300 | |'
report_lacks '| overwrite + fsync (µs)'
output=$(<"$scratch/tests/bench/figures.svg")
report_has '>MooseFS†<'
report_has '>≥ 20,000<'
report_lacks '>overwrite + fsync (µs)<'
output=$(tr -s ' ' <"$scratch/README.md")
report_has '| figure | raftfs | local disk | GlusterFS 10.3 |'
report_has '| `tar x`, for each file | 18 ms | 0.14 ms† | 15 ms† |'
report_has '† The marked system does not wait'
report_has 'with checkpoints | 40 ms | | ≥ 20 ms |'
report_lacks 'overwrite and fsync a small file'
report_has 'Each sync is slowed to 2.3 ms'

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
report_has 'slower: overwrite (µs), leader: from 100 ±0% to 120 ±0%'
report_has 'slower: overwrites, 32 threads (/s), follower'
report_has 'Of the 19 figures under "Ratios": 3 compared, 1 slower.'
report_has 'Of 6 figures: 2 slower, 2 perhaps slower, 1 faster.'

{
	describe_machine "$scratch" abc
	printf '# %s 1\n' WEAR_SECONDS AGED_FILES VOTERS
	printf '%s\n' '1 raftfs queue 50' '5 raftfs queue 101' '1 moosefs queue 20' \
		'1 raftfs mixed 30' '5 raftfs mixed 10' '1 local mixed 20' '1 raftfs rest 4'
} >"$scratch/wear"
output=$(python3 -B -X utf8 tests/bench/report/wear_report.py \
	"$scratch"/{wear,docs/performance.md} | tr -s ' ')
report_has '| ≤ 100 KiB | 50 at 1 x, 101 at 5 x | missed |'
report_has '| ≤ 1.5 x ext4 | 1.5 at 1 x, 0.5 at 5 x | held |'
output=$(tr -s ' ' <"$scratch/docs/performance.md")
report_has '| a queue, 10 messages a second | 89 (100) | | 18 (20)† |'
report_has '| at rest | 0.035 |'
report_lacks '≤ 100 KiB'

costs() { python3 -B tests/bench/report/cost_report.py "$scratch" "$scratch/page.md" 2>&1; }
printed() { # PART LINE...
	describe_machine "$scratch" abc >"$scratch/cost-$1.run"
	printf '%s\n' "${@:2}" >"$scratch/cost-$1"
}
cp tests/bench/figures.md "$scratch/page.md"
killed='kill: 20 writes on survivors, median 700 ms, range 600 to 1100 ms'
printed failover "$killed"
output=$(costs)
report_has 'lacks its figures; measure them with make bench-costs PARTS=failover'
printed failover "$killed" "${killed/kill/stop}"
printed memory 'after the start: 20 to 20 MiB' '75 s later: 70 to 80 MiB'
printed encryption '1.100 = 11 ms with' '1.200 = 12 ms with' '1.600 = 16 ms with'
printed inotify '1.000 = 10 ms with'
printed verify '1024 MiB   a round takes  45000 ms, and the peak memory rises by   512 KiB' \
	'median write: 400 us, during a round 500 us, ratio 1.25'
output=$(costs >/dev/null && tr -s ' ' <"$scratch/page.md")
report_has '| first write after the leader is frozen | 700 ms (600 to 1,100) |'
report_has '| memory of a node after the start | 20 MiB |'
report_has '| memory of a node 75 s later | 70 to 80 MiB |'
report_has '| processor time with encryption | 1.20 times (1.10 to 1.60) |'
report_has '| verification of 1,024 MiB | 45 s, 0.5 MiB more memory |'
report_has '| time of an overwrite during a verification | 1.25 times'
report_has 'Commit abc on '
report_has '## Costs against size'

# The pages and charts that one benchmark has written do not make the next one's commit dirty.
mkdir -p "$scratch/clone/tests/bench" && cd "$scratch/clone" || exit 1
touch README.md tests/bench/{figures.md,scale.svg,run.sh}
git init -q && git add . && git -c user.name=a -c user.email=a@b commit -qm a || exit 1
echo changed | tee README.md tests/bench/figures.md >tests/bench/scale.svg
output=$(describe_commit)
report_lacks dirty
echo changed >tests/bench/run.sh
output=$(describe_commit)
report_has dirty
