#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# watch_once.sh - watchers see each change exactly once and in the order of the log,
# while they are killed and resumed, leaders are killed, and a node is caught up by
# a snapshot.
#
# Each change makes a file. Inode numbers are drawn in the order of the log, so the
# tree tells that order without the journal.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
ROUNDS=2 EACH=500
[ -z "${LONG:-}" ] || ROUNDS=10 EACH=10000

# A call whose outcome is unknown is repeated until the file exists.
write() { # ROUND NODE...
	at_length python3 - "$EACH" "$CLUSTER_DIR" "$@" <<-'END'
		import concurrent.futures, os, sys, time
		count, top, round_, *nodes = sys.argv[1:]
		def make(i):
		    node = nodes[i % len(nodes)]
		    while True:
		        try:
		            return os.mknod(f"{top}/n{node}/d/{i % 7}/n{node}-{round_}-{i}")
		        except FileExistsError:
		            return
		        except OSError:
		            time.sleep(0.05)
		list(concurrent.futures.ThreadPoolExecutor(21).map(make, range(int(count))))
	END
}

# Watches on a random node for a random time, again and again.
hop() {
	local position=$start last
	while [ -e "$seen.hopping" ] && [ ! -e "$seen.all" ]; do
		timeout --foreground "0.$((RANDOM % 5 + 1))" "$RAFTFSCTL" \
			--data "${DATA[RANDOM % 3 + 1]}" watch /d --since "$position" \
			>>"$seen.hopping"
		read -r last _ < <(tail -n 1 "$seen.hopping")
		position=${last:-$start}
	done 2>/dev/null
}
has_seen() { [ "$(wc -l <"$seen.$1")" -ge "$2" ]; } # WATCHER COUNT
await() { wait_for has_seen "$@" || fail "$(wc -l "$seen".*)"; }

round_without_a_leader() {
	local lead writer
	write "$round" 1 2 3 &
	writer=$!
	await 1 $(((round - 1) * EACH + 1 + RANDOM % (EACH / 2)))
	lead=$(the_leader) || exit 1
	node_kill9 "$lead"
	node_start "$lead"
	wait "$writer" || fail "the writers did not finish"
}

log_was_cut() { # N INDEX
	local base
	base=$(sed -n 's/.*log cut base=\([0-9]*\).*/\1/p' "${LOG[$1]}" | tail -n 1)
	[ "${base:-0}" -gt "$2" ]
}
has_a_snapshot() { [[ $(status_of 3 snapshots-installed) == [1-9]* ]]; }
round_with_a_snapshot() {
	local had i
	must node_stop 3
	must write "$round" 1 2
	had=$(status_of 1 applied)
	for ((i = 0; i < 120; i++)); do # more than a log keeps for an absent node
		must dd if=/dev/zero of="${MNT[1]}/heavy" bs=1M count=1 status=none
	done
	must wait_for log_was_cut 1 "$had"
	must wait_for log_was_cut 2 "$had"
	node_start 3
	must wait_for has_a_snapshot
}

cluster_begin 3
cluster_start
seen=$CLUSTER_DIR/seen
must mkdir -p "${MNT[1]}"/d/{0..6}
read -r start _ < <(ctl 1 log --count 1)
must mkfifo "${MNT[1]}/d/0/n1-first"
touch "$seen".{1,2,3,hopping}
for n in 1 2 3; do
	"$RAFTFSCTL" --data "${DATA[n]}" watch /d --since "$start" >"$seen.$n" &
	cluster_state "pid $! ${DATA[n]}"
	await "$n" 1
done
hop &
hopper=$!
cluster_state "pid $hopper watch_once.sh"

for ((round = 1; round <= ROUNDS; round++)); do
	if [ "$round" = 2 ]; then round_with_a_snapshot; else round_without_a_leader; fi
	for watcher in 1 2 3 hopping; do
		await "$watcher" $((round * EACH + 1))
	done
	note "round $round"
done
touch "$seen.all"
wait "$hopper"

find "${MNT[3]}/d" -mindepth 2 -printf '%i %f create /d/%P\n' | sort -n |
	sed 's/^[0-9]* \(n.\)[^ ]*/\1/' >"$CLUSTER_DIR/truth"
must cmp "$CLUSTER_DIR/truth" <(cut -d ' ' -f 3,6- "$seen.1")
must sort --check --unique --numeric-sort "$seen.1"
for watcher in 2 3 hopping; do
	must cmp "$seen.1" "$seen.$watcher"
done
kept=$((ROUNDS * EACH * 6 / 10))
for n in 1 2 3; do
	must cmp <(tail -n "$kept" "$seen.1") <(ctl "$n" log /d --count "$kept")
done
note "$(wc -l <"$seen.1") changes"
