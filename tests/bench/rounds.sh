# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced - what run.sh and compare.sh share: the settings, the input of the
# workloads, and the turns in which the systems are measured.

. tests/bench/machine.sh
export LC_ALL=C PATH=$PATH:/usr/sbin BUILD=${BUILD:-build}
# The rows run in this order. What leaves a system busy comes late.
LOOPBACK_ROWS='idle overwrite create append read stat absent flock threads parallel seen'
LOOPBACK_ROWS+=' walk tree sqlite apply list cp large'
NETWORK_ROWS='rtt1 rtt20 bulk reader far'
SINGLE_TURN_ROWS='idle apply list bulk reader far'
# To save time in a whole run. None of these has a target for its time.
[ -n "${ROWS:-}" ] || SINGLE_TURN_ROWS+=' stat absent flock parallel seen walk cp'
SIZES=(SECONDS_EACH LARGE_MIB LIST_FILES WALK_FILES TREE_FILES APPLY_FILES TRANSACTIONS
	PACED_SECONDS ECHOES IDLE_SECONDS)
: "${ROUNDS:=5}" "${TURNS:=3}" "${ROWS:=$LOOPBACK_ROWS $NETWORK_ROWS}"
: "${SECONDS_EACH:=0.1}" "${LARGE_MIB:=64}" "${LIST_FILES:=20000}" "${WALK_FILES:=1000}"
: "${TREE_FILES:=60}" "${APPLY_FILES:=1000}" "${TRANSACTIONS:=20}"
: "${PACED_SECONDS:=3}" "${ECHOES:=5}" "${IDLE_SECONDS:=10}"
: "${BENCH_DIR:=$BUILD}" "${BENCH_OUT:=$BUILD/bench}"
export "${SIZES[@]}" NETWORK_ROWS

refuse() {
	echo "bench: $*" >&2
	exit 2
}
has() { [[ " $1 " == *" $2 "* ]]; } # WORDS WORD
report() { python3 -B -X utf8 tests/bench/report/report.py "$@"; }

check_words() { # VARIABLE ALLOWED
	local word
	for word in ${!1}; do
		has "$2" "$word" || refuse "$1 cannot have '$word'; choose from: $2"
	done
}
check_settings() {
	local name
	check_words ROWS "$LOOPBACK_ROWS $NETWORK_ROWS"
	for name in ROUNDS TURNS "${SIZES[@]}"; do
		if [[ $name == *SECONDS* ]]; then
			[[ ${!name} =~ ^[0-9]*\.?[0-9]+$ && ${!name} == *[1-9]* ]]
		else
			[[ ${!name} =~ ^[1-9][0-9]*$ ]]
		fi || refuse "$name cannot be '${!name}'; give a number above 0"
	done
	for name in tree:git sqlite:sqlite3; do
		! has "$ROWS" "${name%:*}" || command -v "${name#*:}" >/dev/null ||
			refuse "${name#*:} is missing; install it, or set ROWS without ${name%:*}"
	done
	[ "$(id -u)" = 0 ] && [ -c /dev/fuse ] || refuse "mounting needs root and /dev/fuse"
}

# Text files of 0.6 to 16 KiB, 20 to a directory, and the same in every run.
make_archive() {
	awk -v top="$BENCH_SCRATCH/tree" -v count="$TREE_FILES" 'BEGIN {
		srand(42)
		for (i = 0; i < count; i++) {
			directory = "/d" int(i / 200) "/s" int(i / 20)
			if (i % 20 == 0)
				system("mkdir -p \"$BENCH_SCRATCH\"/tree" directory)
			file = top directory "/file" i
			for (rest = exp(6.5 + 3.2 * rand()); rest > 0; rest -= 25)
				printf "int v%06d = %09d;\n", rest, rand() * 1e9 >file
			close(file)
		}
	}' && tar -C "$BENCH_SCRATCH" --sort=name -cf "$BENCH_SCRATCH/tree.tar" tree
}

make_input() {
	make_archive && mkdir "$BENCH_SCRATCH/small" &&
		"$BUILD/tests/bench/small" spread "$BENCH_SCRATCH/small" "$APPLY_FILES" &&
		head -c 8M /dev/urandom >"$BENCH_SCRATCH/8MiB"
}

rounds_begin() {
	check_settings
	mkdir -p "$BENCH_DIR" "$BENCH_OUT" &&
		CLUSTER_BASE=$(realpath "$BENCH_DIR") &&
		BENCH_SCRATCH=$(mktemp -d "$CLUSTER_BASE/raftfs-test.XXXXXX") || exit 1
	export CLUSTER_BASE BENCH_SCRATCH
	trap 'systems_end; rm -rf --one-file-system "$BENCH_SCRATCH"' EXIT
	trap 'exit 1' INT TERM HUP
	trap : PIPE # a system that has failed reads no orders
	make_input || exit 1
}

describe_run() { # [COMMIT]: the first lines of a file of results
	local name
	describe_machine "$BENCH_DIR" "${1:-}"
	echo "# load $(cut -d ' ' -f 1 /proc/loadavg)"
	for name in ROUNDS TURNS "${SIZES[@]}"; do
		echo "# $name ${!name}"
	done
}

# --- One round ----------------------------------------------------------------
#
# All systems run at the same time, each below a system.sh of its own, but only
# one of them is at work. Here each is known as RESULTS.SYSTEM, where RESULTS is
# the file in $BENCH_OUT that gets its figures. That file is described in
# report/results.py.

declare -A system_pid=() orders_fd=() answers_fd=()
running=()

# The network is raftfs, too: a second cluster, behind the delaying proxy.
systems_of_raftfs() {
	local row
	for row in $ROWS; do
		if has "$NETWORK_ROWS" "$row"; then echo network; else echo raftfs; fi
	done | sort -ru
}

system_start() { # RESULTS.SYSTEM
	local base=$BENCH_SCRATCH/$1 orders answers
	rm -f "$base".* && mkfifo "$base".{orders,answers} && : >"$base.figures" || exit 1
	FIGURES=$base.figures tests/bench/system.sh "${1#*.}" \
		3<"$base.orders" 4>"$base.answers" >"$base.log" 2>&1 </dev/null &
	system_pid[$1]=$!
	exec {orders}>"$base.orders" {answers}<"$base.answers"
	orders_fd[$1]=$orders answers_fd[$1]=$answers
	running+=("$1")
}

system_wait() { # RESULTS.SYSTEM: returns its exit code
	local pid=${system_pid[$1]} orders=${orders_fd[$1]} answers=${answers_fd[$1]}
	unset "system_pid[$1]"
	exec {orders}>&- {answers}<&-
	wait "$pid"
}

# The run goes on without a peer that has failed.
system_has_failed() { # RESULTS.SYSTEM
	tail -n 60 "$BENCH_SCRATCH/$1.log" >&2
	has "${PEER_NAMES:-}" "${1#*.}" || exit 1
	echo "# note ${1#*.} failed in round $round, and missed the rest of it." \
		>>"$BENCH_OUT/${1%.*}"
	# shellcheck disable=SC2034 # for run.sh
	has_failures=yes
}

system_await() { # RESULTS.SYSTEM: false if it has ended instead of answering
	read -r -u "${answers_fd[$1]}" _ && return
	system_wait "$1"
	system_has_failed "$1"
	return 1
}

systems_end() { # sets $failed to those that do not end well
	local name
	failed=()
	for name in "${!system_pid[@]}"; do
		echo end 2>/dev/null 1>&"${orders_fd[$name]}"
	done
	for name in "${!system_pid[@]}"; do
		system_wait "$name" || failed+=("$name")
	done
	running=()
}

# The order is reversed after each turn, so that no system gains by its place.
take_turn() { # ROW TURN: turn 0 prepares the row
	local name reversed=()
	for name in "${running[@]}"; do
		reversed=("$name" "${reversed[@]}")
		[ -n "${system_pid[$name]:-}" ] || continue
		echo "$1 $2" 2>/dev/null 1>&"${orders_fd[$name]}"
		system_await "$name" || continue
		sed "/^#/!s/^/$round.$1.$2 /" "$BENCH_SCRATCH/$name.figures" \
			>>"$BENCH_OUT/${name%.*}"
		: >"$BENCH_SCRATCH/$name.figures"
	done
	running=("${reversed[@]}")
}

measure_row() { # ROW
	local turn count=$TURNS
	! has "$SINGLE_TURN_ROWS" "$1" || count=1
	for ((turn = 0; turn <= count; turn++)); do
		take_turn "$1" "$turn"
	done
}

# Measures all rows on the systems that were started, and ends them.
measure_round() { # NUMBER
	local round=$1 name row
	for name in "${running[@]}"; do
		system_await "$name"
	done
	((round % 2)) || mapfile -t running < <(printf '%s\n' "${running[@]}" | tac)
	# What the last round has left in the page cache must not be written in this
	# one. The smoke test spares the tests that run beside it.
	[ -n "${BENCH_NO_SYNC:-}" ] || sync --file-system "$BENCH_SCRATCH"
	for row in $LOOPBACK_ROWS $NETWORK_ROWS; do
		has "$ROWS" "$row" || continue
		echo "round $round of $ROUNDS, after $SECONDS s: $row" >&2
		measure_row "$row"
	done
	systems_end
	for name in "${failed[@]}"; do
		system_has_failed "$name"
	done
}
