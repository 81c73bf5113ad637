# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced - the workloads that ROWS selects. Each prints lines "FIGURE VALUE" and
# ends the script if it fails. It works in the empty directory $HERE. $THERE is the
# same directory through another node, or $HERE if there is none. $NODE is the
# number of the raftfs node of $HERE, and empty for other systems. $DISK is "real"
# or "slow"; on the slow disk, some rows measure only their main figure.
#
# row_NAME runs in each turn, with a new directory. If there is a prepare_NAME, that
# runs once before, and all turns have its directory.

# With --foreground, Ctrl-C reaches the command.
bounded() { must timeout --foreground --kill-after=2 "$WORK_DEADLINE" "$@"; }
program() { bounded "$BUILD/tests/bench/$1" "${@:2}"; }
tagged() { sed "s/\./-$1./"; } # TAG: makes read.p50 into read-TAG.p50
times_each() { awk -v factor="$1" '{ print factor * $1 }' <<<"$SECONDS_EACH"; } # FACTOR
one_thread() { program small load "$HERE" 1 "$SECONDS_EACH" "$@"; }
many_threads() { # SECONDS NAME...
	program small load "$HERE" 32 "$@" | tagged many || exit 1
}
with_many_clients() { # SECONDS NAME COMMAND...: the same numbers for all systems
	"${@:3}" 32 "$1" "$2" | tagged many || exit 1
	[ "$DISK" = slow ] || "${@:3}" 64 "$1" "$2" | tagged 64 || exit 1
}
has_no_lease() { [[ $(ctl "$1" status) == *'read-lease-ms: 0'* ]]; } # N
await_no_lease() { wait_for has_no_lease "$1" || fail "n$1 keeps its read lease"; } # N
third_node() { echo $((1 + 2 + 3 - NODE - OTHER_NODE)); }
await_there() { wait_for in_time test -d "$THERE" || fail "$THERE does not appear"; }

# --- Times and counts ---------------------------------------------------------

# Prints the microseconds that a command takes, divided by COUNT.
timed() { # FIGURE COUNT COMMAND...
	bounded bash -ec 'start=${EPOCHREALTIME/./}
		"${@:4}" >"$3"
		echo "$1 $(((${EPOCHREALTIME/./} - start) * 1000 / $2))e-3"' \
		_ "$1" "$2" "$CLUSTER_DIR/output" "${@:3}"
}

# The socket is asked, because a read through the mount would bring a read lease.
metrics_of() { bounded "$RAFTFSCTL" --data "${DATA[$1]}" metrics; } # N
metric_of() { # N NAME
	metrics_of "$1" | sed -n "s/^raftfs_$2 //p" | grep -xE '[0-9]+' ||
		fail "n$1 has no metric $2"
}

count_begin() { [ -z "$NODE" ] || metrics_of "$NODE" >"$CLUSTER_DIR/metrics"; }
# Prints the FUSE requests since count_begin, and the commits for which one of them
# has waited, divided by COUNT. No metric has just these commits. The proposals
# include closes, for which nobody waits. The requests of the kinds that change
# something include some that need no commit. So the smaller number is taken.
count_end() { # FIGURE COUNT
	[ -z "$NODE" ] || metrics_of "$NODE" | awk -v name="$1" -v count="$2" '
		{ rise = NR == FNR ? -$2 : $2 }
		/^raftfs_commit_seconds_count/ { proposals += rise }
		/^raftfs_request_seconds_count/ { requests += rise }
		/^raftfs_request_seconds_count.*"(create|write|setattr|remove|rename|lock)"/ {
			changes += rise
		}
		END {
			print name ".requests", requests / count
			print name ".commits", (changes < proposals ? changes : proposals) / count
		}' "$CLUSTER_DIR/metrics" - || exit 1
}
counted() { # FIGURE COUNT COMMAND...: its time, requests and commits
	count_begin
	timed "$@"
	count_end "$1" "$2"
}

service() { # JOB COUNT: see services.py
	bounded python3 -B tests/bench/services.py "$1" "$HERE" "$2" \
		${NODE:+"$RAFTFSCTL" --data "${DATA[NODE]}" metrics}
}

ticks_of_nodes() {
	local pid
	for pid in $(daemons); do cat "/proc/$pid/stat"; done |
		awk '{ sub(/.*\) /, ""); ticks += $12 + $13 } END { print ticks }'
}
nodes_rest() {
	local before
	before=$(ticks_of_nodes)
	sleep 0.2
	(($(ticks_of_nodes) - before <= 4))
}
# Compactions must not run into the next measurement.
settle() {
	local end=$((SECONDS + 10))
	until [ -z "$NODE" ] || nodes_rest; do
		((SECONDS >= end)) || continue
		echo "# note The nodes were still busy long after a row." >>"$FIGURES"
		return
	done
}

# --- Rows ---------------------------------------------------------------------

row_overwrite() { one_thread overwrite; }
row_create() { one_thread create; }
row_append() { one_thread append; }
row_read() { one_thread read; }
row_stat() { one_thread stat; }
row_absent() { one_thread absent; }
row_threads() { with_many_clients "$(times_each 4)" overwrite program small load "$HERE"; }
row_seen() {
	await_there
	program small seen "$THERE" "$HERE" "$SECONDS_EACH"
}

# The paths begin in the root of the mount, whose ACL the kernel may not cache.
row_user() { program small nobody "${HERE%/*}" "$SECONDS_EACH" | tagged user || exit 1; }

# No metric counts messages, so the kernel is asked for the TCP segments that carry data.
segments_sent() {
	local nodes=${ADDR[1]%.*}.0/24
	bounded ss --tcp --info --numeric "src $nodes or dst $nodes" |
		grep -oE 'data_segs_out:[0-9]+' | awk -F : '{ sum += $2 } END { print sum }' ||
		fail "ss shows no connection between the nodes"
}
prepare_messages() { program small load "$HERE" 1 0 overwrite >/dev/null; }
row_messages() {
	local before after lines
	await_no_lease "$(third_node)"
	[ "$(metric_of "$NODE" is_leader)" = 0 ] || await_no_lease "$OTHER_NODE"
	before=$(segments_sent) &&
		lines=$(program small load "$HERE" 1 "$(times_each 2)" overwrite) &&
		after=$(segments_sent) || exit 1
	echo "overwrite.messages $(((after - before) * 1000 / ${lines##* }))e-3"
}

row_synced() {
	{
		program small synced "$HERE" 1 "$SECONDS_EACH" overwrite create
		with_many_clients "$(times_each 4)" overwrite program small synced "$HERE"
	} | tagged synced || exit 1
}

# raftfs needs about 0.15 s to see that all these names are in constant use, and a
# shorter turn would measure only that.
row_parallel() {
	many_threads "$(times_each 6)" stat
	with_many_clients "$(times_each 6)" read program small load "$HERE"
	many_threads "$SECONDS_EACH" create create-shared
}

row_flock() {
	one_thread flock
	[ "$DISK" = slow ] || many_threads "$SECONDS_EACH" flock
}

prepare_walk() { program small spread "$HERE" "$WALK_FILES"; }
row_walk() {
	local figure lines warm_seconds
	# raftfs lets the kernel cache a directory only after it has been in use.
	warm_seconds=$(times_each "$((NODE ? 10 : 0))")
	program small walk-stat "$HERE" "$WALK_FILES" "$warm_seconds" >/dev/null
	for figure in walk-stat walk-cat; do
		count_begin
		lines=$(program small "$figure" "$HERE" "$WALK_FILES" "$SECONDS_EACH") || exit 1
		count_end "$figure" "${lines##* }"
		echo "$lines"
	done
}

prepare_list() {
	await_there
	bounded bash -ec 'cd "$1"; for ((i = 0; i < $2; i++)); do : >"file$i"; done' \
		_ "$THERE" "$LIST_FILES"
	settle
}
row_list() {
	local figure
	for figure in list-first list-second; do
		timed "$figure" "$LIST_FILES" env -C "$HERE" ls -l
		[ "$(grep -c '^-' "$CLUSTER_DIR/output")" = "$LIST_FILES" ] ||
			fail "ls does not list $LIST_FILES files"
	done
}

# Creates in one directory share no commit, but those of apply do.
prepare_names() {
	must ctl "$NODE" limits --inodes $((NAMES + 1000000)) >/dev/null
	WORK_DEADLINE=$((WORK_DEADLINE + NAMES / 100)) bounded "$RAFTFSCTL" \
		--data "${DATA[OTHER_NODE]}" apply "$BENCH_SCRATCH/names" "/${HERE##*/}" >/dev/null
	settle
}
list_names() { # FIGURE N OPTION
	timed "$1" "$NAMES" env -C "${MNT[$2]}/${HERE##*/}/all" ls "$3"
	[ "$(grep -c file "$CLUSTER_DIR/output")" = "$NAMES" ] ||
		fail "ls does not list $NAMES files"
	settle
}
# Each has a follower of its own, so that neither finds what the other has cached.
row_names() {
	list_names names-plain "$NODE" -f
	list_names names-long "$(third_node)" -l
}

read_large() { program large read "$HERE/file" "$LARGE_MIB" | sed "s/-read/-$1/" || exit 1; }
prepare_large() {
	program large write "$HERE/file" "$LARGE_MIB"
	settle
	[ "$DISK" = real ] || return 0
	read_large first
	read_large second
}
# The caches may have been freed since the last turn, and six reads fill them.
row_large() {
	for _ in {1..6}; do read_large cold >/dev/null; done
	for _ in 1 2 3; do read_large hot; done
}

row_pieces() { program large pieces "$HERE/file" $(((LARGE_MIB + 15) / 16)); }

row_dsync() {
	program large dsync "$HERE/file" "$LARGE_MIB"
	settle
}

# The repository is beside the tree, so that rm removes only what tar has made.
row_tree() {
	local git=(env -i "PATH=$PATH" GIT_CONFIG_NOSYSTEM=1 git -C "$HERE")
	counted tar "$TREE_FILES" tar -C "$HERE" -xf "$BENCH_SCRATCH/tree.tar"
	[ "$DISK" = real ] || return 0
	bounded "${git[@]}" init --quiet --template=
	counted git "$TREE_FILES" "${git[@]}" add tree
	counted rm "$TREE_FILES" rm -r "$HERE/tree"
}

row_sqlite() {
	local sqlite=(sqlite3 -bail -init /dev/null "$HERE/db")
	bounded "${sqlite[@]}" 'create table t(k integer primary key, v text)'
	seq -f "insert into t(v) values('value number %.0f');" "$TRANSACTIONS" >"$CLUSTER_DIR/sql"
	counted sqlite "$TRANSACTIONS" "${sqlite[@]}" <"$CLUSTER_DIR/sql"
}

row_wal() { service wal "$WAL_STATEMENTS"; }
row_connect() { service connect "$TRANSACTIONS"; }
row_checkpoints() {
	service checkpoints $((4 * WAL_STATEMENTS))
	settle
}
row_gitea() {
	bounded cp -r --preserve=ownership "$BENCH_SCRATCH/gitea/." "$HERE"
	service gitea "$ISSUES"
}

row_cp() { # [FIGURE]
	counted "${1:-cp}" 1 cp "$BENCH_SCRATCH/8MiB" "$HERE/file"
	settle
}

# A FUSE mount does not pass syncfs(2) on, so the disk below its servers is synced too.
unpack_durably() {
	timed apply 1 sh -ec 'tar -C "$1" --no-same-owner --no-same-permissions -xf "$2"
		[ -n "${BENCH_NO_SYNC:-}" ] || sync --file-system "$1" "$3"' \
		_ "$HERE" "$BENCH_SCRATCH/small.tar" "$CLUSTER_DIR"
}

row_apply() { # [FIGURE]
	[ -n "$NODE" ] || { unpack_durably; return; }
	timed "${1:-apply}" 1 "$RAFTFSCTL" --data "${DATA[NODE]}" \
		apply "$BENCH_SCRATCH/small" "${HERE#"${MNT[NODE]}"}"
}
