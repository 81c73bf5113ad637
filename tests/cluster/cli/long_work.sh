#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long_work.sh - long commands show their progress, but only on a terminal, and an
# interruption has the documented effect.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/monitoring.sh

copies_show_progress() {
	mkdir -p large many/sub empty && touch many/sub/{1..1500}
	head -c 3M /dev/urandom >large/file && truncate -s 4M large/file
	must on_terminal "${CTL[@]}" apply large /large
	shows 'copying +25% .*100% .*4.0 MiB of 4.0 MiB'
	replies 0 'Created /quiet.' ctl 1 apply large /quiet
	must on_terminal "${CTL[@]}" apply many /many
	shows '1501 of 1501 files'
	UNDO=$(ctl 1 apply empty /many | grep -o '/many@.*') || fail "no undo"
	must on_terminal "${CTL[@]}" restore "$UNDO"
	shows 'copying [0-9]+ files.*Restored'
	replies 0 'Restored*' ctl 1 restore "$UNDO"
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
	must wait_for 30 in_time test -e "${MNT[1]}/many/sub/1500"
}

a_wait_is_counted() {
	node_freeze 1
	on_terminal "${CTL[@]}" level hold &
	must wait_for 20 has_shown 'waiting for the daemon: [0-9]+ s'
	node_thaw 1
	must wait $!
}

cluster_begin 1
cluster_start
cd "$CLUSTER_DIR" || exit 1
CTL=("$RAFTFSCTL" --data "${DATA[1]}")
for promise in copies_show_progress a_restore_outlives_its_terminal a_wait_is_counted; do
	note "$promise"
	"$promise"
done
