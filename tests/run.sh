#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# run.sh - runs groups of tests and counts what passed and what failed.
#
# usage: [LONG=1] tests/run.sh GROUP[/PART]...
#        (check lint sim timed asan tsan cluster posix docker containers systemd fuzz
#        mutants coverage; swarm and kubernetes are parts of containers; ahead only builds)
#
# A PART is the name of one test, as in systemd/boots, or a directory of tests, as in
# cluster/faults or asan/unit.
#
# `make test` runs its groups without LONG, `make long` with it. These lines of
# a script choose when it runs:
#   # long        only with LONG
#   # long half   always; it does more if LONG is set
#   neither       only without LONG
#
# Exit code 0 of a test means passed, 77 skipped (its last line says why), and
# anything else failed. A test may take 120 s, or as many seconds as its line "#
# limit:" says, and twice that without LONG. A group has a time limit, too.
# These limits only end tests that hang. Without LONG, the deadlines within
# scripts are SLOW times longer, so that a busy machine fails no test.
#
# Tests run side by side. A script of tests/cluster with a line "# alone"
# belongs to the group timed instead of the group cluster, and nothing runs
# beside it. After each test, its remaining mounts, daemons and namespaces
# are removed: the file $CLUSTER_STATE lists them. The last line of the
# output is "N passed, N failed".
#
# BUILD is the build directory. $BUILD/test-logs has the output of all tests.
set -u
cd "$(dirname "$0")/.." || exit 1

BUILD=${BUILD:-build}
MAKE=${MAKE:-make}
JOBS=${JOBS:-$(nproc)}
LONG=${LONG:-}
. tests/lib/sh/deadline.sh
LOGS=$BUILD/test-logs
ASKED=" $* "
passed=0 failed=0 skipped=0
skips=() failures=()
group_end=0
REASONS='^FAILED|^seed [0-9]* failed|^too few|violation|Assertion|ERROR|error: '
REASONS+='|Sanitizer|raftfs: bug|^expected: '
mkdir -p "$LOGS"
export BUILD MAKE LONG STRICT=yes # a compiler's warning is an error

limit_of() { # SCRIPT: its own limit in seconds
	echo "$TEST_DEADLINE"
}

busy() { # LOG: the processor time of the test, in seconds
	awk -F '[ms ]' 'NR == 2 { printf "%d", $1 * 60 + $2 + $4 * 60 + $5 }' \
		"$1.times" 2>/dev/null
	rm -f "$1.times"
}

report() { # RC NAME SECONDS LOG
	local busy
	busy=$(busy "$4")
	case $1 in
	0)
		passed=$((passed + 1))
		echo "ok $2 ($3 s, busy for ${busy:-0} s)"
		grep -a '^skipped: ' "$4" | sort -u | sed 's/^/  /' # needs a newer kernel
		;;
	77)
		skipped=$((skipped + 1))
		skips+=("$2: $(tail -n 1 "$4")")
		echo "skip $2: $(tail -n 1 "$4")"
		;;
	*)
		failed=$((failed + 1))
		failures+=("$2: $(grep -a -m 1 -E "$REASONS" "$4" || tail -n 1 "$4")")
		echo "FAIL $2 ($3 s, exit code $1, log: $4)"
		# The daemons may have logged much after the reason.
		grep -m 15 -nE "$REASONS" "$4" | sed 's/^/  > /'
		tail -n 40 "$4" | sed 's/^/    /'
		;;
	esac
}

# --- Side by side ---------------------------------------------------------------
#
# Most tests spend most of their time waiting for elections and disks, so each
# core has eight slots, and a test takes some of them. UNIT and SCRIPT are for
# tests that keep a core busy less than half of their time, CORE is for those
# that always do, and a test of WHOLE runs alone.

CORE=8 SLOTS=$((8 * JOBS)) WHOLE=$SLOTS UNIT=2 SCRIPT=4
[ -z "$LONG" ] || SCRIPT=5 # long scripts are busier, and their deadlines are not stretched
used=0
declare -A name_of=() slots_of=() start_of=()

play() { # NAME LIMIT COMMAND...: runs one test; returns its exit code
	local log=$LOGS/${1//\//-}.log left=$((group_end - SECONDS)) limit=$2 rc pid
	shift 2
	if [ "$left" -le 0 ]; then
		echo "the time limit of the group was over before it began" >"$log"
		return 1
	fi
	[ "$limit" -le "$left" ] || limit=$left
	CLUSTER_STATE=$(mktemp "${TMPDIR:-/tmp}/raftfs-state.XXXXXX") || exit 1
	export CLUSTER_STATE
	timeout --kill-after=15 "$limit" "$@" >"$log" 2>&1 </dev/null &
	pid=$!
	trap 'kill "$pid" 2>/dev/null' TERM
	wait "$pid"
	rc=$?
	wait "$pid" # a signal ends the first wait, but not the test
	times >"$log.times"
	[ "$rc" != 124 ] || echo "time limit of $limit s reached" >>"$log"
	tests/lib/sh/reap.sh "$CLUSTER_STATE" >>"$log" 2>&1
	rm -f "$CLUSTER_STATE"
	return "$rc"
}

collect() { # waits for the next test that ends, and reports it
	local pid rc=0 name
	wait -n -p pid "${!name_of[@]}" || rc=$?
	name=${name_of[$pid]}
	used=$((used - slots_of[$pid]))
	report "$rc" "$name" $((SECONDS - start_of[$pid])) \
		"$LOGS/${name//\//-}.log"
	unset "name_of[$pid]" "slots_of[$pid]" "start_of[$pid]"
	return "$rc"
}
drain() { # waits for all running tests
	while [ "${#name_of[@]}" -gt 0 ]; do
		collect
	done
}
await() { # PID: waits for that test, and returns its exit code
	local rc=0
	while [ -n "${name_of[$1]:-}" ]; do
		collect
		rc=$?
	done
	return "$rc"
}
start() { # SLOTS NAME LIMIT COMMAND...: starts it when enough slots are free
	local slots=$1
	shift
	while [ $((used + slots)) -gt "$SLOTS" ]; do
		collect
	done
	play "$@" &
	name_of[$!]=$1 slots_of[$!]=$slots start_of[$!]=$SECONDS
	used=$((used + slots))
}
is_asked() { [[ -z $part || $1 == "$part" || $2 == */"$part"/* ]]; } # NAME PROGRAM
queue() { # SLOTS NAME LIMIT COMMAND...: like start, unless another part was asked for
	is_asked "${2#*/}" "${*: -1}" || return 0
	queued=$((queued + 1))
	start "$@"
}
part='' queued=0

is_alone() { grep -q '^# alone$' "$1"; }
is_due() { # SCRIPT: it belongs to this run, with LONG or without
	if [ -n "$LONG" ]; then
		grep -qE '^# long( half)?$' "$1"
	else
		! grep -q '^# long$' "$1"
	fi
}

# The longest tests start first, so that no core is idle at the end.
queue_scripts() { # GROUP DIRECTORY: all scripts below it that need no argument
	local script name limit
	for script in "$2"/*.sh "$2"/*/*.sh; do
		name=${script##*/}
		is_asked "${name%.sh}" "$script" || continue
		[ -x "$script" ] && ! grep -q '^# usage: ' "$script" &&
			! is_alone "$script" && is_due "$script" || continue
		echo "$(limit_of "$script") $script"
	done | sort -s -rn >"$LOGS/${1//\//-}.list"
	while read -r limit script; do
		queue "$SCRIPT" "$1/$(basename "$script" .sh)" "$limit" "$script"
	done <"$LOGS/${1//\//-}.list"
}
# The thread sanitizer can find nothing in a test with one thread. The tests of
# fs/tree and of extract have one, although they are linked with code that can start
# more. Without LONG, no unit test runs twice: the thread sanitizer gets none, and the
# group asan, if it was asked for, takes those without the line "/* slow */".
units_of() { # GROUP BUILD
	[[ $1 != tsan || -n $LONG ]] || return 0
	local bin list=unit-list
	[[ $1 != ?san || -n $LONG ]] || list=quick-unit-list
	[[ $1 != unit || -n $LONG || $ASKED != *' asan '* ]] || list=slow-unit-list
	for bin in $("$MAKE" --no-print-directory -s BUILD="$2" "$list"); do
		case $1:$bin in
		tsan:*/unit/fs/tree/* | tsan:*/offline/extract_test) ;;
		coverage:*/raft/random_test | coverage:*/raft/slow_links_test) ;; # many minutes
		*) echo "$bin" ;;
		esac
	done
}
has_threads() { # PROGRAM: in doubt, it has
	local symbols
	! symbols=$(nm "$1") || [[ $symbols == *pthread_create* ]]
}
queue_units() { # GROUP BUILD
	local bin name
	for bin in $(units_of "$@"); do
		[ "$1" != tsan ] || has_threads "$bin" || continue
		name=${bin#"$2"/tests/} name=${name#unit/}
		queue "$UNIT" "$1/${name%_test}" 600 "$bin"
	done
}

# A build that fails counts as a failed test. It has a generous time limit for
# slow machines. What was built once is not built again. The last tests of the
# previous group may still run meanwhile, so that no core is idle.
build() { # NAME MAKE-ARGUMENTS...
	local name=$1
	shift
	[ -z "${built[$*]:-}" ] || return 0
	start $((SLOTS / 2)) "$name" 900 "$MAKE" --no-print-directory -j"$JOBS" "$@"
	await $! && built[$*]=1
}
declare -A built=()

# What the scripts with daemons need. It is built once for all of their groups.
DAEMONS=(all programs released)

group_check() {
	local units
	mapfile -t units < <(units_of unit "$BUILD")
	build check/build all programs "${units[@]}" || return
	queue_units unit "$BUILD"
	if [ -z "$LONG" ]; then
		queue "$SCRIPT" check/golden 120 "$MAKE" --no-print-directory golden
		queue "$SCRIPT" check/pure 120 "$MAKE" --no-print-directory pure
	fi
	queue_scripts explore tests/explore
	queue_scripts check tests/check
}

group_lint() {
	SCRIPT=$WHOLE queue_scripts lint tests/lint
}

declare -A SANITIZER=(
	[asan]='-fsanitize=address,undefined -fno-sanitize-recover=all'
	[tsan]='-fsanitize=thread'
)
# Sets the arguments of make for a sanitizer. Reports need only lines and names, and full
# debug information takes long.
choose_sanitizer() { # GROUP
	variables=("BUILD=$BUILD-$1" 'CFLAGS=-O1 -g1' "SANITIZE=${SANITIZER[$1]}")
	mapfile -t goals < <(units_of "$1" "$BUILD-$1")
	goals+=(all)
	[ "$1" = tsan ] || goals+=(build-sim)
}

# Builds for both sanitizers, one file at a time. It takes no slot, and so uses the time
# in which the tests of the following groups wait.
group_ahead() {
	local sanitizer line=true variables goals
	for sanitizer in asan tsan; do
		choose_sanitizer "$sanitizer"
		line+=" && ${MAKE@Q} --no-print-directory -j1 ${variables[*]@Q} ${goals[*]@Q}"
	done
	start 0 ahead/build 3600 bash -c "$line"
	ahead=$!
}
ahead=''

# Runs unit tests, scenarios and a round of the cluster under a sanitizer. With
# LONG, it runs more rounds, and the cluster scripts that reach much code in a
# short time. Code under a sanitizer is slow, so each test takes more slots, a
# round asks for fewer changes, and a script has more time.
sanitized() { # GROUP SCRIPT...
	local dir=$BUILD-$1 group=$1 script path rounds=1
	shift
	[ -z "$ahead" ] || await "$ahead"
	choose_sanitizer "$group"
	build "$group/tools" "${DAEMONS[@]}" || return # the judge of rounds.sh
	build "$group/build" "${variables[@]}" "${goals[@]}" || return
	if [ -n "$LONG" ]; then
		rounds=6
		for script in "$@"; do # the longest ones first
			path=$(echo tests/cluster/*/"$script.sh")
			queue 8 "$group/$script" $((2 * $(limit_of "$path"))) \
				env LONG= RAFTFS_BUILD="$dir" SLOW=$((4 * SLOW)) "$path"
		done
	fi
	SLOW=$((4 * (SLOW > 3 ? SLOW : 3))) UNIT=4 queue_units "$group" "$dir"
	[ -n "$LONG" ] || [ "$group" = tsan ] || # the scenarios have one thread
		queue "$SCRIPT" "$group/golden" 300 "$MAKE" --no-print-directory \
			"${variables[@]}" golden
	queue 8 "$group/rounds" $((200 + 60 * rounds)) env LONG= RAFTFS_BUILD="$dir" \
		ROUNDS="$rounds" SLOW=$((4 * SLOW)) MINIMUM=150 tests/cluster/faults/rounds.sh
}

# Without LONG, the simulator plays only four of its kept seeds, and ten others.
asan_sim() {
	local make=("$MAKE" --no-print-directory "${variables[@]}")
	if [ -z "$LONG" ]; then
		grep -E '^[1-4][0-9]{6} ' tests/sim/SEEDS | tail -n 4 >"$LOGS/asan-seeds.list"
		queue "$CORE" asan/sim 1200 "${make[@]}" KEPT="$LOGS/asan-seeds.list" \
			FROM=20001 COUNT=10 WORKERS=1 sim
		return
	fi
	queue "$CORE" asan/sim 3600 "${make[@]}" FROM=20001 COUNT=40 WORKERS=1 sim
	# Looking for uses after return takes 60 % longer, so only the runs above do.
	ASAN_OPTIONS=abort_on_error=0:detect_stack_use_after_return=0 queue "$WHOLE" \
		asan/many 3600 "${make[@]}" KEPT=/dev/null FROM=30001 COUNT=2000 sim
}

group_asan() {
	local variables goals
	export ASAN_OPTIONS=abort_on_error=0:detect_stack_use_after_return=1
	export UBSAN_OPTIONS=print_stacktrace=1:halt_on_error=1 RANDOM_COUNT=100
	sanitized asan repair members takeover takeover_once invitations backup quorum badinput \
		overwrites inodes inotify_harm databases verify repair_mount forget && asan_sim
	unset ASAN_OPTIONS UBSAN_OPTIONS RANDOM_COUNT
}

# Packaged libraries are not instrumented, so races that involve only them are
# ignored. race.sh shows that a race in code of this project is still reported.
group_tsan() {
	local variables goals
	export TSAN_OPTIONS=ignore_noninstrumented_modules=1:halt_on_error=0
	sanitized tsan snapshot members takeover_once inotify \
		overwrites inodes inotify_harm verify forget
	queue "$SCRIPT" tsan/planted-race 60 tests/tools/race.sh "$BUILD-tsan"
	unset TSAN_OPTIONS
}

# Whole clusters in one process, each decided by a seed: the seeds in
# tests/sim/SEEDS, and some of each range (tests/sim/sim.h). With LONG, 6,000 must reach
# given minimums, and then 30,000 fresh ones follow. These take no slot:
# they use the time in which the later groups wait. They are recorded in a copy of the
# ledger, so the next run repeats them unless that copy replaces tests/sim/LEDGER.
group_sim() {
	local combined=1000000 quotas=2000000 takeovers=3000000 clocks=4000000 rollbacks=5000000
	build sim/build build-sim || return
	if [ -n "$LONG" ]; then
		queue "$WHOLE" sim/floors 3600 "$MAKE" --no-print-directory sim
		queue "$WHOLE" sim/combined-floors 3600 "$MAKE" --no-print-directory \
			KEPT=/dev/null FROM=$((quotas + 1)) sim
		queue "$WHOLE" sim/combined 1200 "$MAKE" --no-print-directory \
			KEPT=/dev/null FROM=$((combined + 1)) COUNT=285 sim
		cp tests/sim/LEDGER "$LOGS/LEDGER"
		queue 0 sim/fresh 14400 chrt --idle 0 "$MAKE" --no-print-directory \
			LEDGER="$LOGS/LEDGER" COUNT=30000 sim-long
	else
		queue "$CORE" sim/seeds 1200 "$MAKE" --no-print-directory \
			FROM=780 COUNT=80 WORKERS=1 sim
		queue "$CORE" sim/combined 1200 "$MAKE" --no-print-directory \
			KEPT=/dev/null FROM=$((combined + 1)) COUNT=30 WORKERS=1 sim
		queue "$CORE" sim/quotas 1200 "$MAKE" --no-print-directory \
			KEPT=/dev/null FROM=$((quotas + 1)) COUNT=30 WORKERS=1 sim
		queue "$CORE" sim/takeovers 1200 "$MAKE" --no-print-directory \
			KEPT=/dev/null FROM=$((takeovers + 1)) COUNT=50 WORKERS=1 sim
		queue "$CORE" sim/clocks 1200 "$MAKE" --no-print-directory \
			KEPT=/dev/null FROM=$((clocks + 1)) COUNT=50 WORKERS=1 sim
		queue "$CORE" sim/rollbacks 1200 "$MAKE" --no-print-directory \
			KEPT=/dev/null FROM=$((rollbacks + 1)) COUNT=30 WORKERS=1 sim
		queue "$UNIT" sim/starved 240 tests/sim/starved.sh
	fi
}
# Each bug of docs/known-bugs.md is put back, and its tests must fail.
group_mutants() {
	queue "$WHOLE" sim/mutants 14400 tests/sim/mutants.sh
}

# The tests of `make test` with programs that count their lines. Those are slow, so the simulator
# plays fewer seeds.
group_coverage() {
	local dir=$BUILD-coverage from
	local make=("$MAKE" --no-print-directory "BUILD=$dir")
	build coverage/tools "${DAEMONS[@]}" || return
	build coverage/build "BUILD=$dir" counted || return
	[ -n "$part" ] || rm -f "$dir"/counters/*
	mkdir -p "$dir/test-logs"
	SLOW=$((2 * SLOW)) queue_units coverage "$dir"
	queue "$SCRIPT" coverage/golden 300 "${make[@]}" golden
	for from in 2000001 3000001 4000001 5000001; do
		queue "$CORE" "coverage/sim-$from" 1200 "${make[@]}" KEPT=/dev/null FROM="$from" \
			COUNT=60 WORKERS=1 sim
	done
	RAFTFS_BUILD=$dir queue_scripts coverage/posix tests/posix
	RAFTFS_BUILD=$dir queue_scripts coverage/cluster tests/cluster
	start "$WHOLE" coverage/report 900 tests/coverage/report.sh "$dir"
	await $! && cat "$LOGS/coverage-report.log"
}

# Tests that measure how long something takes.
group_timed() {
	local script
	build timed/build "${DAEMONS[@]}" || return
	for script in tests/cluster/*/*.sh; do
		is_alone "$script" && is_due "$script" || continue
		queue "$WHOLE" "timed/$(basename "$script" .sh)" \
			"$(limit_of "$script")" "$script"
	done
}

group_cluster() {
	build cluster/build "${DAEMONS[@]}" || return
	queue_scripts cluster tests/cluster
}
group_posix() {
	build posix/build "${DAEMONS[@]}" || return
	queue_scripts posix tests/posix
}
# Each of them compiles raftfs. The long ones would also compete for the engine's cache.
group_docker() {
	local slots=$CORE
	[ -z "$LONG" ] || slots=$WHOLE
	SCRIPT=$slots queue_scripts docker tests/docker
}
# Engines and kubelets keep a core busy.
queue_containers() { # GROUP DIRECTORY
	build "$1/build" "${DAEMONS[@]}" || return
	SCRIPT=$CORE queue_scripts "$@"
}
group_containers() { queue_containers containers tests/containers; }
group_swarm() { queue_containers swarm tests/containers/swarm; }
group_kubernetes() { queue_containers kubernetes tests/containers/kubernetes; }
group_systemd() {
	build systemd/build all || return
	queue_scripts systemd tests/systemd
}
group_fuzz() {
	local each=${SECONDS_EACH:-60}
	queue "$CORE" fuzz/run $((900 + 20 * each)) env SECONDS_EACH="$each" tests/fuzz/run.sh
}

# The time in seconds in which all tests of a group must end. It is
# far more than they need.
limit_of_group() {
	[ -z "$LONG" ] || { echo 14400; return; }
	case $1 in
	check) echo 1200 ;;
	coverage) echo 7200 ;;
	ahead) echo 3600 ;;
	lint) echo 3000 ;;
	*) echo 1800 ;;
	esac
}

# A signal to this script ends all running tests, and waits until they have
# cleared up.
interrupted() {
	trap '' INT TERM HUP
	[ "${#name_of[@]}" = 0 ] || kill -TERM "${!name_of[@]}" 2>/dev/null
	wait
	echo "interrupted"
	exit 130
}

# bash reads the whole function before it runs, so the file may be edited
# meanwhile.
main() {
	trap interrupted INT TERM HUP
	for asked in "$@"; do
		IFS=/ read -r group part <<<"$asked"
		queued=0
		if ! declare -F "group_$group" >/dev/null; then
			echo "run.sh: no group named $group" >&2
			exit 2
		fi
		group_end=$((SECONDS + $(limit_of_group "$group")))
		"group_$group"
		[ -z "$part" ] || [ "$queued" -gt 0 ] ||
			failed=$((failed + 1)) failures+=("$asked: no test of this part has run")
	done
	drain

	[ "$failed" = 0 ] || printf 'FAIL %s\n' "${failures[@]}" # at the end of a long output
	if [ "$skipped" -gt 0 ]; then
		echo "skipped:"
		printf '  %s\n' "${skips[@]}"
		echo "$passed passed, $failed failed, $skipped skipped"
	else
		echo "$passed passed, $failed failed"
	fi
	[ "$failed" = 0 ] && { [ "$skipped" = 0 ] || [ -z "${NO_SKIPS:-}" ]; }
}
main "$@"; exit
