#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long_work.sh - long commands show their progress, but only on a terminal, and an
# interruption has the documented effect.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/monitoring.sh

backup_threads() { grep -sx raftfs-backup "/proc/${PID[1]}"/task/*/comm | wc -l; }
is_saving() { [ "$(backup_threads)" != 0 ]; }
has_waited() { [ "$(backup_threads)" = 2 ] || [ -s waiter ]; }

copies_show_progress() {
	mkdir -p large many/sub empty && touch many/sub/{1..1500}
	head -c 3M /dev/urandom >large/file && truncate -s 4M large/file
	must on_terminal "${CTL[@]}" apply large /large
	shows 'copying +0% .*100% .*3.0 MiB of 3.0 MiB'
	replies 0 'Created /quiet.' ctl 1 apply large /quiet
	must on_terminal "${CTL[@]}" apply many /many
	shows '1502 of 1502 files'
	UNDO=$(ctl 1 apply empty /many | grep -o '/many@.*') || fail "no undo"
	must on_terminal "${CTL[@]}" restore "$UNDO"
	shows '1501 of 1501 files'
	replies 0 'Nothing to change in /many*' ctl 1 restore "$UNDO"
}

a_restore_outlives_its_terminal() {
	must ctl 1 apply empty /many >/dev/null
	must in_time python3 -c 'import os, pty, sys
pid, terminal = pty.fork()
if pid == 0:
    os.execv(sys.argv[1], sys.argv[1:])
while b"copying" not in os.read(terminal, 4096):
    pass
os.kill(pid, 9)' "${CTL[@]}" restore "$UNDO"
	must wait_for in_time test -e "${MNT[1]}/many/sub/1500"
}

a_wait_is_counted() {
	node_freeze 1
	on_terminal "${CTL[@]}" level hold &
	must wait_for has_shown 'waiting for the daemon: [0-9]+ s'
	node_thaw 1
	must wait $!
}

# A backup waits for seconds while forgotten content is not yet freed.
an_interrupted_backup_leaves_no_file() {
	local signal saver
	echo earlier >backup
	for signal in INT KILL; do
		must ctl 1 set /secret x && must ctl 1 rm /secret && must ctl 1 forget /secret
		env --default-signal=INT "${CTL[@]}" snapshot save backup 2>"$signal" &
		saver=$!
		cluster_state "pid $saver snapshot"
		must wait_for is_saving
		must wait_for grep -q '^SigCgt:.*[2367abef]$' "/proc/$saver/status"
		kill "-$signal" "$saver"
		wait "$saver" && fail "it succeeds after SIG$signal"
		must wait_for eval '! is_saving'
	done
	must in_time "${CTL[@]}" snapshot save next
	must test "$(head -c 7 backup)" = earlier -a ! -e backup.partial
	must grep -q 'interrupted; nothing was saved' INT
}

# The first backup cannot end, because nobody reads it.
an_interruption_spares_another_backup() {
	mkfifo fifo
	ctl 1 snapshot save --stdout >fifo &
	exec 3<fifo
	must dd bs=1 count=1 status=none of=/dev/null <&3
	timeout 1 "${CTL[@]}" snapshot save second && fail "two backups at a time"
	cat <&3 >/dev/null
	must wait $!
}

# A FUSE mount without a daemon hangs like a dead NFS server, until its descriptor is closed.
a_cancelled_backup_that_hangs_affects_no_other() {
	local saver
	must wait_for eval '! is_saving'
	mkdir dead && exec 4<>/dev/fuse
	cluster_state "mount $PWD/dead"
	# packaging/can_mount.sh says why mount(8) needs this variable.
	LIBMOUNT_FORCE_MOUNT2=always must mount -i -t fuse \
		-o fd=4,rootmode=40000,user_id=0,group_id=0 dead dead
	"${CTL[@]}" snapshot save dead/backup 4<&- &
	saver=$!
	must wait_for is_saving
	ctl 1 snapshot save other &>waiter 4<&- &
	must wait_for has_waited
	kill "$saver"
	wait $!
	mentions 1 'another backup is in progress' ctl 1 snapshot save other
	mentions 0 'another backup is in progress' cat waiter
	exec 4<&-
	must umount --lazy --no-canonicalize "$PWD/dead"
	must wait_for eval '! is_saving'
	must ctl 1 snapshot save other
}

cluster_begin 1
cluster_start
cd "$CLUSTER_DIR" || exit 1
CTL=("$RAFTFSCTL" --data "${DATA[1]}")
for promise in an_interrupted_backup_leaves_no_file copies_show_progress \
	a_restore_outlives_its_terminal a_wait_is_counted an_interruption_spares_another_backup \
	a_cancelled_backup_that_hangs_affects_no_other; do
	note "$promise"
	"$promise"
done
