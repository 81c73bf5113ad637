# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced, after cluster.sh - finds the processes of one node, also the detached ones.
#
#   marked node_start 1         what this command starts can be found
#   processes raftfs-sentry     prints their IDs; the name is a regular expression
#   kill_all 'raftfs.*'         kills them, so that none can react to another's end

marked() { TEST_MARK=$CLUSTER_DIR "$@"; } # COMMAND...
processes() { # NAME
	local pid
	while IFS=/ read -r _ _ pid _; do
		! grep -qszxF "TEST_MARK=$CLUSTER_DIR" "/proc/$pid/environ" || echo "$pid"
	done < <(grep -slxE "$1" /proc/[0-9]*/comm)
}
count_is() { [ "$(processes "$2" | wc -l)" = "$1" ]; } # COUNT NAME
kill_all() { # NAME
	local pids
	mapfile -t pids < <(processes "$1")
	must kill -STOP "${pids[@]}"
	must kill -KILL "${pids[@]}"
}
