# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced - what run.sh and compare.sh share: the settings, the input of the
# workloads, and the turns in which the systems are measured.

. tests/bench/machine.sh
export LC_ALL=C PATH=$PATH:/usr/sbin BUILD=${BUILD:-build}
# The rows run in this order. What leaves a system busy comes late.
LOOPBACK_ROWS='idle overwrite create append read stat absent user flock threads synced'
LOOPBACK_ROWS+=' parallel seen walk tree sqlite wal apply list cp large dsync names'
NETWORK_ROWS='rtt1 rtt20 bulk reader far'
ALL_ROWS="$LOOPBACK_ROWS connect checkpoints pieces gitea messages link $NETWORK_ROWS"
declare -A ROWS_OF_DISK=(
	[slow]='overwrite messages read flock threads synced tree sqlite wal connect gitea'
	[real]="$LOOPBACK_ROWS link $NETWORK_ROWS"
)
ROWS_OF_DISK[slow]+=' checkpoints pieces large'
SLOW_SYNC_MICROSECONDS=2000
SLOW_TURN_FACTOR=5 # These figures are published, so their turns are longer.
SINGLE_TURN_ROWS='idle messages gitea checkpoints list dsync link bulk reader far'
# To save time in a whole run, only these rows of the real disk have several turns.
REPEATED_ROWS='overwrite create append read'
CHOSEN_ROWS=${ROWS:-}
SIZES=(SECONDS_EACH LARGE_MIB LIST_FILES WALK_FILES TREE_FILES APPLY_FILES TRANSACTIONS
	WAL_STATEMENTS ISSUES PACED_SECONDS ECHOES IDLE_SECONDS NAMES LINK_MIB)
: "${ROUNDS:=5}" "${TURNS:=3}" "${ROWS:=$ALL_ROWS}" "${DISKS:=slow real}"
: "${SECONDS_EACH:=0.1}" "${LARGE_MIB:=64}" "${LIST_FILES:=2000}" "${WALK_FILES:=1000}"
: "${TREE_FILES:=60}" "${APPLY_FILES:=1000}" "${TRANSACTIONS:=10}" "${WAL_STATEMENTS:=50}"
: "${ISSUES:=10}" "${PACED_SECONDS:=2}" "${ECHOES:=15}" "${IDLE_SECONDS:=10}"
: "${NAMES:=5000}" "${LINK_MIB:=16}"
: "${GITEA=$(command -v gitea)}"
[ -n "$GITEA$CHOSEN_ROWS" ] || ROWS=${ROWS/ gitea/}
: "${BENCH_DIR:=$BUILD}" "${BENCH_OUT:=$BUILD/bench}"
export "${SIZES[@]}" NETWORK_ROWS GITEA

refuse() {
	echo "bench: $*" >&2
	exit 2
}
has() { [[ " $1 " == *" $2 "* ]]; } # WORDS WORD
report() { python3 -B -X utf8 tests/bench/report/report.py "$@"; }

rows_on() { # DISK: those that this run measures there
	local row
	for row in ${ROWS_OF_DISK[$1]}; do
		! has "$DISKS" "$1" || ! has "$ROWS" "$row" || printf '%s ' "$row"
	done
}
has_gitea() { has "$(rows_on slow)" gitea; }

check_words() { # VARIABLE ALLOWED
	local word
	for word in ${!1}; do
		has "$2" "$word" || refuse "$1 cannot have '$word'; choose from: $2"
	done
}
check_settings() {
	local name
	check_words ROWS "$ALL_ROWS"
	check_words DISKS 'slow real'
	[ -n "$(rows_on slow)$(rows_on real)" ] ||
		refuse "none of these rows is measured on that disk; set DISKS='slow real'"
	! has_gitea || [ -x "$GITEA" ] ||
		refuse "Gitea is missing; set GITEA to its program, or ROWS without gitea"
	for name in ROUNDS TURNS "${SIZES[@]}"; do
		if [[ $name == *SECONDS* ]]; then
			[[ ${!name} =~ ^[0-9]*\.?[0-9]+$ && ${!name} == *[1-9]* ]]
		else
			[[ ${!name} =~ ^[1-9][0-9]*$ ]]
		fi || refuse "$name cannot be '${!name}'; give a number above 0"
	done
	for name in tree:git sqlite:sqlite3 messages:ss link:tc; do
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

# In 1.0.0, apply takes at most 1,024 names in its top directory, so these are one level below.
make_names() {
	mkdir -p "$BENCH_SCRATCH/names/all" &&
		seq -f 'file%.0f' "$NAMES" | env -C "$BENCH_SCRATCH/names/all" xargs touch
}

make_input() {
	! has "$ROWS" names || make_names || return
	make_archive && mkdir "$BENCH_SCRATCH/small" &&
		"$BUILD/tests/bench/small" spread "$BENCH_SCRATCH/small" "$APPLY_FILES" &&
		tar -C "$BENCH_SCRATCH/small" -cf "$BENCH_SCRATCH/small.tar" . &&
		head -c 8M /dev/urandom >"$BENCH_SCRATCH/8MiB" || return
	! has_gitea ||
		python3 -B tests/bench/services.py install-gitea "$BENCH_SCRATCH/gitea" "$ISSUES"
}

rounds_begin() {
	check_settings
	mkdir -p "$BENCH_DIR" "$BENCH_OUT" &&
		CLUSTER_BASE=$(realpath "$BENCH_DIR") &&
		BENCH_SCRATCH=$(mktemp -d "$CLUSTER_BASE/raftfs-test.XXXXXX") || exit 1
	export CLUSTER_BASE BENCH_SCRATCH
	trap 'systems_end "${started[@]}"; rm -rf --one-file-system "$BENCH_SCRATCH"' EXIT
	trap 'exit 1' INT TERM HUP
	trap : PIPE # a system that has failed reads no orders
	make_input || exit 1
}

describe_run() { # [COMMIT]: the first lines of a file of results
	local name
	describe_machine "$BENCH_DIR" "${1:-}"
	echo "# load $(cut -d ' ' -f 1 /proc/loadavg)"
	! has_gitea || echo "# gitea $("$GITEA" --version | cut -d ' ' -f 3)"
	for name in ROUNDS TURNS "${SIZES[@]}"; do
		echo "# $name ${!name}"
	done
}

# --- One round ----------------------------------------------------------------
#
# All systems run at the same time, each below a system.sh of its own, but only
# one of them is at work. Here each is known as RESULTS.SYSTEM, where RESULTS is
# the file in $BENCH_OUT that gets its figures. That file is described in
# report/results.py. A system on the slow disk is a second instance, because even
# a sync that is not delayed would cost more under slow_sync. Its name and those
# of its figures begin with "slow-". The row "link" has a third instance, whose name
# begins with "link-".

declare -A system_pid=() orders_fd=() answers_fd=()
started=() running=()

# The network is raftfs, too: a second cluster, behind the delaying proxy.
systems_of_raftfs() {
	local row
	for row in $(rows_on real); do
		! has "$LOOPBACK_ROWS" "$row" || echo raftfs
		! has "$NETWORK_ROWS" "$row" || echo network
		[ "$row" != link ] || echo link-raftfs
	done | sort -ru
	[ -z "$(rows_on slow)" ] || echo slow-raftfs
}

disk_of() { if [[ $1 == *.slow-* ]]; then echo slow; else echo real; fi; } # RESULTS.SYSTEM

system_start() { # RESULTS.SYSTEM
	local base=$BENCH_SCRATCH/$1 orders answers disk run=() is_on_link='' factor=1
	disk=$(disk_of "$1")
	[ -n "$(rows_on "$disk")" ] || return 0
	if [[ $1 == *.link-* ]]; then
		has "$ROWS" link || return 0
		is_on_link=yes
	elif [ "$disk" = slow ]; then
		run=("$BUILD/tests/bench/slow_sync" "$SLOW_SYNC_MICROSECONDS" "$base.figures")
		factor=$SLOW_TURN_FACTOR
	elif [[ $1 != *.network ]]; then
		has "$(systems_of_raftfs | xargs)" raftfs || return 0 # no row on loopback
	fi
	rm -f "$base".* && mkfifo "$base".{orders,answers} && : >"$base.figures" || exit 1
	# A system that ends removes all that its state lists, so it must not share one.
	CLUSTER_STATE='' DISK=$disk IS_ON_LINK=$is_on_link FIGURES=$base.figures \
		SECONDS_EACH=$(awk '{ print $1 * $2 }' <<<"$factor $SECONDS_EACH") \
		"${run[@]}" tests/bench/system.sh "${1##*[.-]}" \
		3<"$base.orders" 4>"$base.answers" >"$base.log" 2>&1 </dev/null &
	system_pid[$1]=$!
	exec {orders}>"$base.orders" {answers}<"$base.answers"
	orders_fd[$1]=$orders answers_fd[$1]=$answers
	started+=("$1")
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
	has "${PEER_NAMES:-}" "${1##*[.-]}" || exit 1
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

systems_end() { # RESULTS.SYSTEM...: sets $failed to those that do not end well
	local name
	failed=()
	for name in "$@"; do
		[ -z "${system_pid[$name]:-}" ] || echo end 2>/dev/null 1>&"${orders_fd[$name]}"
	done
	for name in "$@"; do
		[ -z "${system_pid[$name]:-}" ] || system_wait "$name" || failed+=("$name")
	done
}

# The order is reversed after each turn, so that no system gains by its place.
take_turn() { # ROW TURN: turn 0 prepares the row
	local name reversed=() prefix=''
	[ "$disk" = real ] || prefix=slow-
	for name in "${running[@]}"; do
		reversed=("$name" "${reversed[@]}")
		[ -n "${system_pid[$name]:-}" ] || continue
		echo "$1 $2" 2>/dev/null 1>&"${orders_fd[$name]}"
		system_await "$name" || continue
		sed "/^#/!s/^[^ ]* /$round.$1.$2 &$prefix/" "$BENCH_SCRATCH/$name.figures" \
			>>"$BENCH_OUT/${name%.*}"
		: >"$BENCH_SCRATCH/$name.figures"
	done
	running=("${reversed[@]}")
}

measure_row() { # ROW
	local turn count=$TURNS
	! has "$SINGLE_TURN_ROWS" "$1" || count=1
	[ -n "$CHOSEN_ROWS" ] || [ "$disk" = slow ] || has "$REPEATED_ROWS" "$1" || count=1
	for ((turn = 0; turn <= count; turn++)); do
		take_turn "$1" "$turn"
	done
}

# Measures all rows on the systems of one disk, and ends them.
measure_disk() { # DISK
	local disk=$1 name row
	running=()
	for name in "${started[@]}"; do
		[ "$(disk_of "$name")" != "$disk" ] || running+=("$name")
	done
	# What earlier systems have left in the page cache must not be written now.
	# The smoke test spares the tests that run beside it.
	[ -n "${BENCH_NO_SYNC:-}" ] || sync --file-system "$BENCH_SCRATCH"
	for row in $(rows_on "$disk"); do
		echo "round $round of $ROUNDS, after $SECONDS s: $row on the $disk disk" >&2
		measure_row "$row"
	done
	systems_end "${running[@]}"
	for name in "${failed[@]}"; do
		system_has_failed "$name"
	done
}

# "idle" comes first, because heavier rows leave a node with a flush to do.
measure_round() { # NUMBER
	local round=$1 name
	for name in "${started[@]}"; do
		system_await "$name"
	done
	((round % 2)) || mapfile -t started < <(printf '%s\n' "${started[@]}" | tac)
	measure_disk real
	measure_disk slow
	started=()
}
