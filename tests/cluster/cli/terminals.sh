#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# terminals.sh - top works on a terminal that terminfo lacks. top and health show letters
# beyond ASCII on a terminal in any locale, while a pipe and the JSON get ASCII.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/monitoring.sh
command -v tmux >/dev/null || skip "needs tmux"
export LC_ALL=C.UTF-8

NAME=$'ü日e\xcc\x81'
OCTAL='\\303\\274\\346\\227\\245e\\314\\201'
UNSAFE=$'\e\xc2\x9b\xe2\x80\xae'
ESCAPED='\\033\\302\\233\\342\\200\\256'

typed() { # SETTING COMMAND
	on_terminal env -u LC_ALL -u LC_CTYPE -u LANG "$1" "$RAFTFSCTL" --data "${DATA[1]}" "$2"
}

cluster_begin 1
cluster_state "processes $CLUSTER_DIR/"
must mkdir "$CLUSTER_DIR/büro"
DATA[1]=$CLUSTER_DIR/büro/data
cluster_start
# health names the data directory if its log is behind another user's link.
must node_stop 1
must mv "${DATA[1]}/log" "$CLUSTER_DIR/disk"
must ln -s "$CLUSTER_DIR/disk" "${DATA[1]}/log"
must chown -R 65534 "${DATA[1]}"
cluster_start
must ctl 1 mkdir "/$NAME$UNSAFE"
must wait_for ctl 1 limits "/$NAME$UNSAFE" --bytes 10000
must ctl 1 set "/$NAME$UNSAFE/f" "$(printf %9500s x)"
must ctl 1 set "/$(printf '本%.0s' {1..60})" value

note "health"
for setting in LANG=C.UTF-8 LANG= LANG=absent.UTF-8 LC_ALL=C; do
	typed "$setting" health
	shows "/$NAME$ESCAPED"
	shows /büro
done
ctl 1 health --json | jq -r '.. | strings' >"$CLUSTER_DIR/shown"
shows "/$OCTAL$ESCAPED"
shows '/b\?\?ro'

note "top stays live on an unknown terminal"
must window new-session -d -x 90 -y 40 \
	"TERM=unheard-of '$RAFTFSCTL' --data '${DATA[1]}' top; echo exit code \$?; read -r"
cluster_state "pid $(window display-message -p '#{pid}') $CLUSTER_DIR/tmux"
await_window '^q: quit'
await_window " /$NAME$ESCAPED/f \(index [0-9]+\)$"
await_window ' \.\.\.(本){25,} \(index [0-9]+\)$'
must window send-keys q
await_window '^exit code 0'
must window send-keys Enter

note "top says why it prints one frame, except to a pipe"
must typed TERM=dumb top
shows "terminal of type 'dumb'"
shows '^TIME +EVENT'
must ctl 1 top &>"$CLUSTER_DIR/shown"
shows "$ESCAPED/f"
LC_ALL=C lacks '[^ -~]'
lacks 'terminal of type'

note "without a daemon"
must node_stop 1
for command in health top; do
	typed LANG=C.UTF-8 "$command"
	shows /büro/data
done
