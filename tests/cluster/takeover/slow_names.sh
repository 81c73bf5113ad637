#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# slow_names.sh - a member serves its mount while the lookup of its name hangs, after a
# crash and after a stop. It listens once the name resolves.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/puppet.sh
. tests/lib/sh/holder.sh

listens_on() { [[ $(status_of 1 listen) == "$1"* ]]; }
# Opening a FIFO blocks until it has a writer.
block_lookups() { must mount --bind "$CLUSTER_DIR/fifo" /etc/hosts; }
unblock_and_listen() { : <>"$CLUSTER_DIR/fifo" && listens_on na.test:7420; }
listens_only_after_the_lookup() {
	must listens_on none
	must umount --lazy /etc/hosts
	must wait_for unblock_and_listen
}

enter_mount_namespace tests/cluster/takeover/slow_names.sh
guard_begin 1
HOLDER_TIMEOUT=1h
holder_begin
must mkfifo "$CLUSTER_DIR/fifo"
echo 'hosts: files' >"$CLUSTER_DIR/nsswitch"
echo "${ADDR[1]%:*} na.test" >"$CLUSTER_DIR/hosts"
must mount --bind "$CLUSTER_DIR/nsswitch" /etc/nsswitch.conf
must mount --bind "$CLUSTER_DIR/hosts" /etc/hosts
PEERS=n1=na.test:7420
cluster_start --insecure
container_begin 1

block_lookups
daemon_kill9 1
container_works 1
listens_only_after_the_lookup
container_end 1

must node_stop 1
block_lookups
node_start 1 --insecure --listen na.test:7420
listens_only_after_the_lookup
