#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# report.sh - tests/run.sh shows why a test failed, even if much output
# followed. It counts passed, failed and skipped tests, and fails if one of them
# did. It runs nothing beside a test with the line "# alone", runs long tests
# only with LONG, runs only the part that is asked for, and ends all tests when
# it is ended itself.
set -u
cd "$(dirname "$0")/../.." || exit 1

scratch=$(mktemp -d "${TMPDIR:-/tmp}/raftfs-test.XXXXXX") || exit 1
trap 'rm -rf "$scratch"' EXIT
mkdir -p "$scratch/tests/cluster/subject" "$scratch/tests/lib/sh"
cp tests/run.sh "$scratch/tests"
cp --parents tests/lib/{deadline.h,sh/deadline.sh,sh/reap.sh} "$scratch"
echo 'all programs released: ;' >"$scratch/Makefile" # the build step passes, too

script() { # NAME TEXT: makes a test of the group cluster
	printf '#!/usr/bin/env bash\n%s\n' "$2" >"$scratch/tests/cluster/subject/$1.sh"
	chmod +x "$scratch/tests/cluster/subject/$1.sh"
}
fails() { # NAME REASON: makes a test that prints REASON and 100 more lines, and fails
	script "$1" "echo begin; echo '$2'; seq -f '$1 line %g' 100; exit 1"
}
runs() { # [LONG [GROUP...]]
	[ $# -gt 1 ] || set -- "${1:-}" timed cluster
	env -u NO_SKIPS BUILD=build JOBS=2 LONG="$1" "$scratch/tests/run.sh" \
		"${@:2}" >"$scratch/out" 2>&1
}
rc=0
expect() { # LINE
	grep -qxF -- "$1" "$scratch/out" && return
	echo "not said: $1"
	rc=1
}

script passes 'echo fine'
script measures '# alone
: >measuring; sleep 0.5; rm measuring'
script beside 'sleep 0.2; [ ! -e measuring ]'
script skipped 'echo "needs a thing"; exit 77'
runs || { echo "a run without a failure failed"; rc=1; }
expect 'skip cluster/skipped: needs a thing'
expect '4 passed, 0 failed, 1 skipped'

script long '# long
[ -n "$LONG" ]'
script halves '# long half
echo "LONG is ${LONG:-not set}"'
logged() { # TEXT: the script with two halves must have printed it
	grep -qxF "LONG is $1" "$scratch/build/test-logs/cluster-halves.log" && return
	echo "another half was played, not that with LONG $1"
	rc=1
}
runs || { echo "a run without what is long failed"; rc=1; }
expect '5 passed, 0 failed, 1 skipped'
logged 'not set'
runs 1 || { echo "a run of what is long failed"; rc=1; }
expect '3 passed, 0 failed'
logged 1
runs 1 cluster/long || { echo "a run of one test failed"; rc=1; }
expect '2 passed, 0 failed'
runs 1 cluster/subject || { echo "a run of one directory failed"; rc=1; }
expect '3 passed, 0 failed'
! runs 1 cluster/passes || { echo "a run of no test passed"; rc=1; }
expect 'FAIL cluster/passes: no test of this part has run'

fails shell 'FAILED: the trees differ'
fails judge 'violation: a write was lost'
fails cmocka '[  ERROR   ] --- 1 != 2'
fails sanitizer 'x.c:1:2: runtime error: index out of bounds'
fails seeds 'seed 7 failed: C1'
fails planted 'raftfs: bug: x.c:1: CHECK(a)'
! runs || { echo "a run with failures passed"; rc=1; }
expect '  > 2:FAILED: the trees differ'
expect '  > 2:violation: a write was lost'
expect '  > 2:[  ERROR   ] --- 1 != 2'
expect '  > 2:x.c:1:2: runtime error: index out of bounds'
expect '  > 2:seed 7 failed: C1'
expect '  > 2:raftfs: bug: x.c:1: CHECK(a)'
expect '    shell line 100'
expect 'FAIL cluster/judge: violation: a write was lost'
expect '5 passed, 6 failed, 1 skipped'

rm "$scratch"/tests/cluster/subject/*
script endless 'trap "echo cleared up; exit 1" TERM
echo begun; sleep 60 & wait'
log=$scratch/build/test-logs/cluster-endless.log
await_line() { # TEXT: waits until the endless test prints it
	for ((i = 0; i < 300; i++)); do
		! grep -qsxF "$1" "$log" || return 0
		sleep 0.1 # between two looks
	done
	echo "the endless test did not say: $1"
	rc=1
}
BUILD=build JOBS=2 LONG='' "$scratch/tests/run.sh" cluster >"$scratch/out" 2>&1 &
await_line begun
kill "$!"
wait
await_line 'cleared up'

[ "$rc" = 0 ] || sed 's/^/| /' "$scratch/out"
exit "$rc"
