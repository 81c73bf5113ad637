#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# alone
# volumes_time.sh - a use is registered again within 15 s when its plugin and its node are both
# back, as raftfs-volumes(8) promises.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/volumes.sh

PROMISED_MS=15000

uses_are() { [ "$(in_time ls "${MNT[1]}/volumes/.plugin/uses" | wc -l)" = "$1" ]; } # COUNT
use_returns_in_time() {
	local began taken
	began=$(milliseconds)
	must wait_for uses_are 1
	taken=$(($(milliseconds) - began))
	((taken <= PROMISED_MS)) || fail "the use is registered again only after $taken ms"
}

cluster_begin 1
cluster_start
plugin_start 1
works 1 Create Name=data
works 1 Mount Name=data ID=a

note "the plugin returns"
plugin_stop 1 KILL
must wait_for uses_are 0
plugin_start 1
use_returns_in_time

note "the node returns"
must node_stop 1
node_start 1
use_returns_in_time
must plugin_stop 1
