#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# step.sh - runs a command, and shows it on a terminal as one line: its title, the time so far,
# and the end of its output. If the command fails, its whole output follows. Without a terminal,
# or with V=1, the command runs as it would without this script.
#
# usage: packaging/step.sh [--summary PATTERN] TITLE COMMAND...
#
#   --summary   After a success, also show the output from the first line that matches.
#
# The line would overwrite a prompt. So let sudo run this script, not the other way round.
set -u

summary=''
[ "$1" != --summary ] || { summary=$2 && shift 2; }
title=$1
shift
[[ -t 1 && -t 2 && -z ${V:-} ]] || exec "$@"

# A line that wraps could not be overwritten. Spaces erase the old one on any terminal.
show_progress() {
	local width latest
	read -r _ width <<<"$(stty size <&2)"
	((width > 1)) || width=80
	latest=$(tail -n 1 "$log" | LC_ALL=C tr -cd '[:print:]')
	shown=$((width - 1))
	printf '\r%-*.*s' "$shown" "$shown" "$title: $state$SECONDS s  $latest"
}
show_result() { printf '\r%*s\r%s\n' "$shown" '' "$title: $1"; } # TEXT

log=$(mktemp "${TMPDIR:-/tmp}/raftfs-step.XXXXXX") || exit 1
state='' shown=0 shown_at=-1 pid=''
# Ctrl-C reaches the command by itself. It may take long to clear up, so keep waiting for it.
trap 'state="stopping, "' INT QUIT
trap 'state="stopping, "; kill "$pid" 2>/dev/null' TERM HUP
# By default, a command in the background would ignore Ctrl-C and have no input.
(trap - INT QUIT && exec "$@") <&0 >"$log" 2>&1 &
pid=$!
[ -z "$state" ] || kill "$pid"
while kill -0 "$pid" 2>/dev/null; do
	((SECONDS == shown_at)) || { shown_at=$SECONDS && show_progress; }
	sleep 0.1 # between two looks
done
wait "$pid"
rc=$?

if [ -n "$state" ]; then
	show_result "interrupted; the output is in $log"
	exit 130
elif [ "$rc" = 0 ]; then
	show_result "done in $SECONDS s"
	[ -z "$summary" ] || sed -En "/$summary/,\$p" "$log"
else
	show_result "failed after $SECONDS s"
	cat "$log" >&2
fi
rm -f "$log"
exit "$rc"
