# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced, after cluster.sh - reads metrics, and what programs show on a terminal.

metric() { # N SERIES: its value; the name is without "raftfs_"
	ctl "$1" metrics | awk -v series="raftfs_$2" '$1 == series { print $2 }'
}
metric_is() { test "$(metric "$1" "$2")" "$3" "$4"; } # N SERIES OPERATOR VALUE
await_metric() {
	wait_for metric_is "$@" || fail "n$1: $2 is $(metric "$1" "$2"), not $3 $4"
}

# Runs the command and returns its exit code. shows() then searches its output.
on_terminal() { # COMMAND...
	TERM=xterm NO_COLOR='' SHELL=$BASH in_time \
		script -qec "${*@Q}" /dev/null </dev/null >"$CLUSTER_DIR/shown"
}
has_shown() { grep -qE -- "$1" "$CLUSTER_DIR/shown"; } # PATTERN
shows() { has_shown "$1" || fail "no $1 in: $(cat -v "$CLUSTER_DIR/shown")"; }
lacks() { ! has_shown "$1" || fail "$1 in: $(cat -v "$CLUSTER_DIR/shown")"; }

window() { SHELL=$BASH tmux -f /dev/null -S "$CLUSTER_DIR/tmux" "$@"; }
window_has() { window capture-pane -p >"$CLUSTER_DIR/shown" && has_shown "$1"; }
await_window() { wait_for window_has "$1" || shows "$1"; }

top_has() { # N PATTERN...: one frame of `raftfsctl top` has them all
	local pattern
	ctl "$1" top >"$CLUSTER_DIR/shown" || return
	for pattern in "${@:2}"; do has_shown "$pattern" || return; done
}
await_top() {
	wait_for top_has "$@" || fail "not all of ${*:2} in: $(cat -v "$CLUSTER_DIR/shown")"
}
