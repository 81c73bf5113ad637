# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced by tests/run.sh - what each group builds and runs.

# The thread sanitizer can find nothing in a test with one thread. The tests of
# fs/tree and of extract have one, although they are linked with code that can start
# more. Without LONG, the thread sanitizer gets no unit test, and the address sanitizer
# only those without the line "/* slow */".
units_of() { # GROUP BUILD
	[[ $1 != tsan || -n $LONG ]] || return 0
	local bin list=unit-list
	[[ $1 != ?san || -n $LONG ]] || list=quick-unit-list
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
		queue "$UNIT" "$1/${name%_test}" "$bin"
	done
}

# What the scripts with daemons need. It is built once for all of their groups.
DAEMONS=(all programs)
[ "$SUITE" = main ] || DAEMONS+=(released)

group_check() {
	build check/build all programs units || return
	queue_units unit "$BUILD"
	if [ -z "$LONG" ]; then
		queue "$SCRIPT" check/golden "$MAKE" --no-print-directory golden
		queue "$SCRIPT" check/pure "$MAKE" --no-print-directory pure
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
	start 0 ahead/build bash -c "$line"
	ahead=$!
}
ahead=''

# Runs unit tests, scenarios and a round of the cluster under a sanitizer. With
# LONG, it runs more rounds, and the cluster scripts that reach much code in a
# short time. Code under a sanitizer is slow, so each test takes more slots, a
# round asks for fewer changes, and the daemons get longer timeouts.
sanitized() { # GROUP SCRIPT...
	local dir=$BUILD-$1 group=$1 script path slots rounds=1
	shift
	[ -z "$ahead" ] || await "$ahead"
	choose_sanitizer "$group"
	build "$group/tools" "${DAEMONS[@]}" || return # the judge of rounds.sh
	build "$group/build" "${variables[@]}" "${goals[@]}" || return
	if [ -n "$LONG" ]; then
		rounds=6
		for script in "$@"; do # the longest ones first
			path=$(echo tests/cluster/*/"$script.sh") slots=$CORE
			! has_line "$path" alone || slots=$WHOLE
			queue_mounting "$slots" "$group/$script" \
				env LONG= RAFTFS_BUILD="$dir" SLOW=$((2 * SLOW)) "$path"
		done
	fi
	UNIT=4 queue_units "$group" "$dir"
	[ -n "$LONG" ] || [ "$group" = tsan ] || # the scenarios have one thread
		queue "$SCRIPT" "$group/golden" "$MAKE" --no-print-directory \
			"${variables[@]}" golden
	queue_mounting "$CORE" "$group/rounds" env LONG= RAFTFS_BUILD="$dir" \
		ROUNDS="$rounds" SLOW=$((2 * SLOW)) MINIMUM=150 tests/cluster/faults/rounds.sh
}

# A resumed run gets the same seeds until a source changes, so that others cannot hide a failure.
first_fresh_seed() { echo $((${fingerprint:+0x}${fingerprint:-$SRANDOM} & 0xfffffff)); }

asan_sim() {
	local make=("$MAKE" --no-print-directory "${variables[@]}")
	if [ -z "$LONG" ]; then
		queue "$CORE" asan/sim "${make[@]}" FROM=20001 COUNT=14 WORKERS=1 sim
		return
	fi
	queue "$CORE" asan/sim "${make[@]}" FROM="$(first_fresh_seed)" COUNT=180 WORKERS=1 sim
	# Looking for uses after return takes 60 % longer, so only the runs above do.
	ASAN_OPTIONS=abort_on_error=0:detect_stack_use_after_return=0 queue "$WHOLE" \
		asan/many "${make[@]}" FROM=$(($(first_fresh_seed) + 180)) COUNT=2000 sim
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
	queue "$SCRIPT" tsan/planted-race tests/tools/race.sh "$BUILD-tsan"
	unset TSAN_OPTIONS
}

# Whole clusters in one process, each decided by a seed. Only the long tests take fresh seeds.
group_sim() {
	local make=("$MAKE" --no-print-directory sim) first i
	build sim/build build-sim || return
	if [ -n "$LONG" ]; then
		# Of the 30,000 seeds, most come in parts, so that an interrupted run loses little.
		first=$(first_fresh_seed)
		queue "$WHOLE" sim/marks "${make[@]}" FROM="$first" COUNT=12000 MARKS=yes
		for i in {1..12}; do
			queue "$CORE" "sim/fresh-$i" "${make[@]}" \
				FROM=$((first + 10500 + 1500 * i)) COUNT=1500 WORKERS=1
		done
		return
	fi
	if [ "$SUITE" != main ]; then
		queue "$CORE" sim/marks "${make[@]}" FROM=1001 COUNT=400 MARKS=yes WORKERS=1
		queue "$UNIT" sim/starved tests/sim/starved.sh
	fi
	if [ "$SUITE" != more ]; then
		for i in 1 51 101; do
			queue "$CORE" "sim/from-$i" "${make[@]}" FROM="$i" COUNT=50 WORKERS=1
		done
	fi
}

# Each bug of tests/PITFALLS.md is put back, and its tests must fail.
group_mutants() {
	local bugs
	while read -r -a bugs; do
		queue "$WHOLE" "mutants/${bugs[0]}-${bugs[-1]}" tests/sim/mutants.sh "${bugs[@]}"
	done <<<"$(grep -oE '^[0-9]+' tests/sim/mutants/TABLE | sort -nu | xargs -n 25)"
}

# The short tests with programs that count their lines. Those are slow, so the simulator
# plays fewer seeds.
group_coverage() {
	local dir=$BUILD-coverage from
	local make=("$MAKE" --no-print-directory "BUILD=$dir")
	build coverage/tools "${DAEMONS[@]}" || return
	build coverage/build "BUILD=$dir" counted || return
	[ -n "$PART_ASKED" ] || rm -f "$dir"/counters/*
	mkdir -p "$dir/test-logs"
	queue_units coverage "$dir"
	queue "$SCRIPT" coverage/golden "${make[@]}" golden
	for from in 1 61 121 181; do
		queue "$CORE" "coverage/sim-$from" "${make[@]}" FROM="$from" \
			COUNT=60 WORKERS=1 sim
	done
	RAFTFS_BUILD=$dir queue_scripts coverage/posix tests/posix
	RAFTFS_BUILD=$dir queue_scripts coverage/cluster tests/cluster
	start "$WHOLE" coverage/report tests/coverage/report.sh "$dir"
	await $! && cat "$LOGS/coverage-report.log"
}

group_timed() {
	local script
	build timed/build "${DAEMONS[@]}" || return
	for script in tests/cluster/*/*.sh tests/posix/*.sh; do
		has_line "$script" alone && is_due "$script" || continue
		queue_alone "timed/$(basename "$script" .sh)" "$script"
	done
}

group_cluster() {
	build cluster/build "${DAEMONS[@]}" || return
	queue_scripts cluster tests/cluster
	[ "$MACHINE" != "$ONLY_DEMO" ] ||
		queue "$SCRIPT" cluster/demo_without_root packaging/demo.sh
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
	queue "$CORE" fuzz/run env SECONDS_EACH="${SECONDS_EACH:-60}" tests/fuzz/run.sh
}
