#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# apply_countdown.sh - where a person cannot be told from a script, the question of apply and
# restore goes ahead after 15 s without a key. Under job control it waits.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

cluster_begin 1
cluster_start
# Copies of timeout(1) and script(1) play sudo without and with a terminal of its own.
must install -D "$(type -P timeout)" "$CLUSTER_DIR/plain/sudo"
must install -D "$(type -P script)" "$CLUSTER_DIR/pty/sudo"
must at_length env -C "$CLUSTER_DIR" SHELL="$BASH" \
	python3 -B "$PWD/tests/cluster/history/apply_countdown.py" "$RAFTFSCTL" --data "${DATA[1]}"
