#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# alone
# hard_stop_time.sh - calls on a hard mount wait two minutes for the next daemon, and then the
# holder fails them (WITHOUT A DAEMON in raftfs-outages(7)).
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/puppet.sh
. tests/lib/sh/holder.sh

start() {
	kept_start 1 --hard
	must wait_for cluster_is_one
}

cluster_begin 1
holder_begin
start
puppet service 1 service
must node_stop 1

began=$(milliseconds)
DEADLINE=$((120 + DEADLINE)) gets service ETIMEDOUT write 1
waited=$(($(milliseconds) - began))
((waited > 115000 && waited < 125000)) || fail "the call has waited for $waited ms"
gets service ETIMEDOUT write 2
(($(milliseconds) - began < 130000)) || fail "a later call waits, too"

start
does service write 3
puppets_end
kept_umount 1
