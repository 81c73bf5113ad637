#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# alone
# watchdog.sh - if systemd does not act, raftfs-sentry kills a frozen daemon. It spares one
# that runs, one that was paused together with it, and one that has no watchdog. The socket
# of systemd is not read after the start, as when process 1 hangs.
#
# raftfs.service(8) promises the kill 8 s after the watchdog has expired.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/processes.sh
cluster_begin 1

LIMIT_S=12 # a second of WatchdogSec, the sentry's grace, and a margin
export NOTIFY_SOCKET=$CLUSTER_DIR/notify

python3 -c 'import signal, socket, sys
deaf = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
deaf.bind(sys.argv[1])
while b"READY=1" not in deaf.recv(4096):
    pass
open(sys.argv[1] + ".ready", "w")
signal.pause()' "$NOTIFY_SOCKET" &
cluster_state "pid $! $NOTIFY_SOCKET"
must wait_for test -S "$NOTIFY_SOCKET"
SYSTEMD=$!

fill_socket() {
	python3 -c 'import socket, sys
try:
    while True:
        sender = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
        sender.sendto(b"x", sys.argv[1])
except BlockingIOError:
    pass' "$NOTIFY_SOCKET"
}
start() {
	marked node_start 1
	must wait_for cluster_is_one
	must wait_for count_is 1 raftfs-sentry
}
survives() {
	sleep $LIMIT_S # in which nothing must happen
	! node_is_gone 1 || fail "the daemon was killed"
}

WATCHDOG_USEC=1000000 start
must wait_for test -e "$NOTIFY_SOCKET.ready"
note 'process 1 hangs'
must fill_socket
survives

note 'the machine is paused'
sentry=$(processes raftfs-sentry)
freeze "$sentry"
node_freeze 1
survives
must kill -CONT "$sentry"
sleep 2 # in which the sentry must not count the pause
node_thaw 1
must wait_for cluster_is_one

note 'the daemon is frozen'
node_freeze 1
began=$(milliseconds)
wait_for node_is_gone 1 || fail "the daemon is not killed"
took_ms=$(($(milliseconds) - began))
((took_ms <= 1000 * LIMIT_S)) || fail "the daemon is killed only after $took_ms ms"
must kill "$SYSTEMD"

note 'there is no watchdog'
must wait_for count_is 0 raftfs-sentry
start
node_freeze 1
survives
node_thaw 1
