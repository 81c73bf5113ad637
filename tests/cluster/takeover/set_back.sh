#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# set_back.sh - if a whole cluster is set back to copies of its data directories, it
# gives its inode numbers out again. A kept mount is replaced then, so that no open
# file becomes another one. The cluster has one node, or three if LONG is set.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/puppet.sh

start_all() {
	local n
	for n in $(seq 2 "$NODES"); do
		node_launch "$n"
	done
	node_launch 1 --keep-mount --holder "$CLUSTER_DIR/holder"
	must wait_for cluster_is_one
}
stop_all() {
	local n
	for n in $(seq "$NODES"); do
		must node_stop "$n"
	done
}

cluster_begin "$([ -z "${LONG:-}" ] && echo 1 || echo 3)"
cluster_state "processes --holder $CLUSTER_DIR/holder"
start_all
stop_all
for data in "${DATA[@]}"; do
	must cp -a "$data" "$data.copy"
done
start_all
for number in {1..20}; do
	echo "lost $number" >"${MNT[1]}/lost$number"
done
puppet reader 1 lost9
stop_all
for data in "${DATA[@]}"; do
	must rm -r "$data"
	must mv "$data.copy" "$data"
done
start_all
for number in {1..20}; do
	echo "new $number" >"${MNT[1]}/new$number"
done
gets reader ENOTCONN write x
puppet_kill reader
must grep -q 'mounting again' "${LOG[1]}"
