#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# kubelet_errors.sh - where a node cannot answer, the calls with which the kubelet examines
# a volume fail with EHOSTDOWN, after which it unmounts. Other programs get ETIMEDOUT.
# Copies of stat(1) with the kubelet's name make these calls.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/puppet.sh
. tests/lib/sh/holder.sh

only_the_kubelet_gets_ehostdown() {
	fails_with 'Host is down' "$CLUSTER_DIR/kubelet" "${BOUND[1]}"
	fails_with 'Host is down' "$CLUSTER_DIR/k3s-agent" --format %F "${BOUND[1]}"
	fails_with 'timed out' "$CLUSTER_DIR/kubelet" --file-system "${BOUND[1]}"
	fails_with 'timed out' stat "${BOUND[1]}"
}

cluster_begin 2
HOLDER_TIMEOUT=$SLOW
holder_begin
must install "$(type -P stat)" "$CLUSTER_DIR/kubelet"
must install "$(type -P stat)" "$CLUSTER_DIR/k3s-agent"
node_launch 2
kept_start 1
must wait_for cluster_is_one
must mkdir "${MNT[1]}/volume"
must mount --bind "${MNT[1]}/volume" "${BOUND[1]}"

note "the node is stopped"
must node_stop 1
only_the_kubelet_gets_ehostdown

note "on a hard mount with strict reads and no quorum, other programs would wait"
kept_start 1 --hard --reads strict
must wait_for cluster_is_one
must node_stop 2
fails_with 'Host is down' "$CLUSTER_DIR/kubelet" "${BOUND[1]}"
must in_time umount "${BOUND[1]}"
kept_umount 1
