# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced, after cluster.sh - raftfs-volumes beside a node, without an engine.
#
#   plugin_start 1 [SECONDS]    starts the plugin of n1, and waits until it answers; a Mount
#                               waits that long for the node, by default not at all
#   plugin_stop 1 [SIGNAL]      ends it, and returns its exit code
#   ask 1 Mount Name=a ID=b     prints the answer; false if that is an error
#
# Its socket is $CLUSTER_DIR/pN.sock and its state $CLUSTER_DIR/pN. It logs to ${LOG[N]}.

RAFTFS_VOLUMES=$RAFTFS_BUILD/raftfs-volumes
declare -a PLUGIN

ask() { # N CALL [MEMBER=VALUE...]
	python3 -S "$PYTHONPATH/volume_client.py" "$CLUSTER_DIR/p$1.sock" "${@:2}"
}
works() { SAID=$(ask "$@") || fail "$*: $SAID"; } # N CALL [MEMBER=VALUE...]
plugin_answers() { ask "$1" Activate >/dev/null 2>&1; } # N

plugin_start() { # N [SECONDS]
	"$RAFTFS_VOLUMES" --socket "$CLUSTER_DIR/p$1.sock" --state "$CLUSTER_DIR/p$1" \
		--wait "${2:-0}" "${MNT[$1]}" >>"${LOG[$1]}" 2>&1 </dev/null &
	PLUGIN[$1]=$!
	cluster_state "pid ${PLUGIN[$1]} $CLUSTER_DIR/p$1"
	wait_for plugin_answers "$1" || fail "the plugin of n$1 did not start"
}
plugin_stop() { # N [SIGNAL]
	must kill "-${2:-TERM}" "${PLUGIN[$1]}"
	wait "${PLUGIN[$1]}" 2>/dev/null
}
