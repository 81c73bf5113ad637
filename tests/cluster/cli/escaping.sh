#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# escaping.sh - no text for people has a name that could reverse or break a line, or
# that is not UTF-8. That holds for names in the tree and for local paths.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/history.sh
export LC_ALL=C

ODD=$'odd\xe2\x80\xae\xe2\x80\xa8\xff\x1b'

is_escaped() { # TEXT: it has the name, but only in ASCII
	[[ $1 = *odd* && $1 != *[$'\x1b\x80'-$'\xff']* ]] || fail "${*:2}: $(cat -v <<<"$1")"
}
escapes() { is_escaped "$(in_time "$@" 2>&1)" "$@"; } # COMMAND...
ctl_escapes() { escapes "$RAFTFSCTL" --data "${DATA[1]}" "$@"; }

cluster_begin 1
local=$CLUSTER_DIR/$ODD
must mkdir -m 777 "$local" "$local/source"
DATA[1]=$local/data
cluster_start

note "raftfsctl"
must ctl 1 set "/$ODD" value
old=$(end_version) || exit 1
exec 7<"${MNT[1]}/$ODD" && must flock 7
ctl_escapes locks
exec 7<&-
ctl_escapes log
ctl_escapes get "/$ODD/missing"
ctl_escapes history "/$ODD.missing"
ctl_escapes restore "/$ODD@$old"
ctl_escapes apply "$local/source" "/$ODD.new"
ctl_escapes apply "$local/missing" /new
ctl_escapes snapshot save "$local/missing/backup"
ctl_escapes upgrade "$local/missing"
escapes "$RAFTFSCTL" --data "$local/missing" health
escapes "$RAFTFSCTL" --data "$local/missing" status
escapes script --quiet --command "'$RAFTFSCTL' '${MNT[1]}' ls /" /dev/null
must ctl 1 snapshot save "$CLUSTER_DIR/backup" >/dev/null
escapes script --quiet --command "'$RAFTFSCTL' snapshot ls '$CLUSTER_DIR/backup'" /dev/null
must node_stop 1
ctl_escapes recover --again

note "raftfs"
is_escaped "$(cat "${LOG[1]}")" the log
printf 'id = n1 ; reads = local\nno-mount = yes\ndata = %s\n' "$local" >"$local/conf"
escapes "$RAFTFS" --check-config "$local/conf"
escapes "$RAFTFS" --reads "$ODD"
escapes "$RAFTFS" -f --config "$local/conf"
escapes "$RAFTFS" --config "$local/conf"
escapes "$RAFTFSCTL" --data "$local" recover
