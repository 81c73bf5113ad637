#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# proc_reads.sh - the daemon holds no mutex while it reads /proc/PID, so a process that is slow
# to examine does not stall the requests of others.
#
# n1 is hard, and runs with tests/tools/proc_reads.c. It raises no events of inotify, because the
# injector has a mutex for its own requests (fs/mount/inotify/inotify_internal.h).
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/puppet.sh

EARLIER=0 # lines of the report that has_read ignores
has_read() { grep -q " /proc/$1" <(tail -n "+$((EARLIER + 1))" "$REPORT"); } # PID/FILE
no_mutex_was_held() {
	local callers
	grep -q ^held "$REPORT" || return 0
	grep ^held "$REPORT" | cut -d ' ' -f 3- | sort -u | while read -ra callers; do
		addr2line -fie "$RAFTFS" "${callers[@]}" | sed -n 'p;n' | xargs
	done | sort -u >&2
	fail "these calls have read /proc under a mutex"
}

a_job() {
	must in_time "$RAFTFSCTL" run "${MNT[1]}/job" -- python3 -c '
import fcntl, os, sqlite3, sys
os.chdir(sys.argv[1])
for change in lambda: os.chmod("file", 0o600), lambda: os.unlink("file"):
    with open("file", "w") as file:
        fcntl.lockf(file, fcntl.LOCK_EX)
        file.write("text")
    open("file", "w").close()
    if os.fork() == 0:  # The kernel may cache a name that is in constant use.
        for _ in range(500):
            os.stat("file")
        os._exit(0)
    os.wait()
    change()
sqlite3.connect("db").executescript("""pragma journal_mode = wal; create table t(a);
    insert into t values (1); insert into t values (2);""")
' "${MNT[1]}"
	must has_read '[0-9]*/comm'
}

# An unlock drops the pages, and so waits for their write-back.
calls_in_an_outage() {
	puppet writer 1 log
	puppet killed 1 killed
	puppet locker 1 lock
	puppet mapper 1 map
	puppet unlocker 1 map
	does mapper write old
	EARLIER=$(wc -l <"$REPORT")
	node_cut 1
	tell writer write waiting
	tell killed write never
	tell locker try posix ex
	! kernel_allows 6 6 "write-backs in an outage" || does mapper store new
	tell unlocker try flock un
	must wait_for has_waiting_calls
	must wait_for has_read 1/status
	must wait_for has_read "${PUPPET[killed]}/status"
	puppet_kill killed
	node_heal 1
	answers writer ok
	answers locker ok
	answers unlocker ok
	puppets_end
}
has_waiting_calls() { grep -q '^raftfs_waiting_calls [2-9]' <(ctl 1 metrics); }

a_lost_lock() {
	must node_stop 1
	must node_stop 2
	must node_stop 3
	start --session-timeout $((1 + SLOW))
	puppet old 1 lost
	puppet bystander 1 other
	does old try flock ex, use 1, open "${MNT[1]}/data", write old
	if kernel_allows 6 6 "maps after a lost lock"; then
		does old store new, fsync
		does bystander write old, store new, fsync
	fi
	node_cut 1
	must wait_for flock -n "${MNT[2]}/lost" true
	node_heal 1
	gets old EIO write late
	must in_time python3 -c '
import sqlite3, sys
sqlite3.connect(sys.argv[1]).executescript("""pragma journal_mode = wal; create table t(a);
    insert into t values (1);""")' "${MNT[1]}/later.db"
	puppets_end
}

start() { # [OPTION...]
	node_launch 2 "$@"
	node_launch 3 "$@"
	PROC_READS=$REPORT LD_PRELOAD=$CLUSTER_DIR/proc_reads.so \
		ASAN_OPTIONS=${ASAN_OPTIONS:-}:verify_asan_link_order=0 \
		node_launch 1 --hard --inotify off "$@"
	await_serving 1 2 3
}

CLUSTER_NET=netns
cluster_begin 3
REPORT=$CLUSTER_DIR/proc_reads
NODE_OPTIONS="--timeout $DEADLINE"
build_preload proc_reads "$CLUSTER_DIR/proc_reads.so"
start --session-timeout 1h
a_job
calls_in_an_outage
no_mutex_was_held
a_lost_lock
no_mutex_was_held
