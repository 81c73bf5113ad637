#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# report.sh - tests/run.sh shows why a test failed, even if much output
# followed. It counts passed, failed and skipped tests, and fails if one of them
# did. It runs nothing beside a test with the line "# alone", runs long tests
# only with LONG, runs only the part that is asked for, and ends all tests when
# it is ended itself. --main and --more share the tests, --resume repeats only what
# has not passed, and the last line tells if no mount was tested.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/deadline.sh

scratch=$(mktemp -d "${TMPDIR:-/tmp}/raftfs-test.XXXXXX") || exit 1
trap 'rm -rf "$scratch"' EXIT
mkdir -p "$scratch/tests/cluster/subject" "$scratch/packaging"
cp --parents tests/run.sh tests/runner/* tests/lib/{deadline.h,sh/deadline.sh,sh/reap.sh} \
	"$scratch"
echo 'all programs released: ;' >"$scratch/Makefile" # the build step passes, too

program() { # PATH TEXT
	printf '#!/usr/bin/env bash\n%s\n' "$2" >"$scratch/$1"
	chmod +x "$scratch/$1"
}
script() { program "tests/cluster/subject/$1.sh" "$2"; } # NAME TEXT: a test of the group cluster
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

program packaging/can_mount.sh true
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

ran() { # NAME...: exactly these tests of the group cluster were started, and passed
	local names
	names=$(sed -n 's|^ok cluster/\([a-z_]*\) ([0-9].*|\1|p' "$scratch/out" | grep -vx build |
		sort | xargs)
	[ "$names" = "$*" ] || { echo "line ${BASH_LINENO[0]}: '$names' ran, not '$*'"; rc=1; }
}
echo 'A feature: cluster/subject/passes cluster/subject/beside_it' >"$scratch/tests/MAIN"
runs '' --main cluster
ran passes
runs '' --more cluster
ran beside halves

script late '# long
[ -e mended ] || exit "$(<code)"
[ ! -e edits ] || echo "# ${ONLY:-}" >>Makefile'
echo 1 >"$scratch/code"
runs 1 --resume cluster
ran halves long
echo 77 >"$scratch/code"
runs 1 --resume cluster
expect 'ok cluster/long (in an earlier run)'
expect '3 passed, 0 failed, 1 skipped'
touch "$scratch/mended"
runs 1 --resume cluster
ran late
ONLY=one runs 1 --resume cluster
ran halves late long
echo '# a change' >>"$scratch/Makefile"
runs 1 --resume cluster/long
ran long
touch "$scratch/edits"
runs 1 --resume cluster/late
expect 'Makefile has changed, so the rest of this run is not recorded.'
rm "$scratch/tests/cluster/subject/late.sh"

script passes '# no mount'
program packaging/can_mount.sh 'echo "no device"; exit 1'
runs '' cluster
ran passes
expect '2 passed, 0 failed, 3 skipped. NO MOUNT IS TESTED: no device'
program packaging/can_mount.sh '[ $# = 0 ] || { echo "no root"; exit 1; }'
program packaging/demo.sh true
runs '' cluster
ran demo_without_root passes
expect '3 passed, 0 failed, 3 skipped. MOST TESTS OF THE MOUNT ARE SKIPPED: no root'
program packaging/can_mount.sh true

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
. tests/lib/sh/deadline.sh
at_length sh -c "echo \$\$ >child; echo begun; exec sleep infinity" &
sleep infinity & wait'
log=$scratch/build/test-logs/cluster-endless.log
for signal in TERM INT HUP; do
	rm -f "$log"
	setsid env --default-signal BUILD=build JOBS=2 LONG='' "$scratch/tests/run.sh" cluster \
		>"$scratch/out" 2>&1 &
	wait_for grep -qsx begun "$log" || rc=1
	if [ "$signal" = TERM ]; then
		wait_for grep -q '^running: cluster/endless' "$scratch/out" || rc=1
		kill "$!"
	else
		kill -"$signal" -- "-$!" # as a terminal does
	fi
	wait
	grep -qx 'cleared up' "$log" || { echo "SIG$signal has not ended the test"; rc=1; }
	wait_for test ! -e "/proc/$(<"$scratch/child")" || { kill "$(<"$scratch/child")"; rc=1; }
done

[ "$rc" = 0 ] || sed 's/^/| /' "$scratch/out"
exit "$rc"
