#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# habits.sh - what users of other tools type either works or leads to the right command, and
# a likely slip is named as what it is.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

cluster_begin 1
cluster_start
cd "$CLUSTER_DIR" && mkdir logs || exit 1

while IFS='|' read -r typed advice; do
	# shellcheck disable=SC2086 # several words
	mentions 2 "$advice" ctl 1 $typed
done <<'END'
logs|journalctl -u raftfs*raftfsctl log
logs -f|journalctl -u raftfs
leader|mean status?)
info|mean status?)
endpoint status|mean status or health
move-leader n2|mean transfer
lock name|mean run
kv get a|get, set, ls and rm
operator raft list-peers|mean member list
node ls|mean member list
get nodes|mean member list
drain n1|mean member mark
rollback|mean restore
restart|systemctl restart raftfs
stop|systemctl stop raftfs
push|replicated by itself
reset|to start over
help reset|to start over
restore tree.backup|raftfs --restore
restore /backups/tree|raftfs --restore
snapshot restore tree|raftfs --restore
snapshot status tree|mean snapshot verify
member rm n1|mean member remove
member remove n1 --json|only for member list
member list --write-out=json|mean --json
status -o json|mean --json
log -f|mean watch
log -n 3|mean --count
rm -rf /a|rm -r on the mount
apply -f logs|apply DIRECTORY PATH
--endpoints=n2 status|node of this machine
show /f@2026-02-30|no such date or time: 2026-02-30
restore /f@2026-01-01T25:00Z|no such date or time
show /f@|expected PATH@VERSION
invite 127.0.0.5:7000|takes the name of the new node
member add n2 127.0.0.256:7000|not a valid IP address
END

mentions 1 'no tag, version or time;*15m' ctl 1 show /f@soon
replies 0 "n1 ${ADDR[1]} voter*" ctl 1 member ls
must test "$(ctl 1 member list --json | jq -c 'map([.name, .voter])')" = '[["n1",true]]'

mentions 1 'warning: *takes the name*encrypt' \
	in_time script -qec "exec $RAFTFSCTL --data ${DATA[1]} invite 127.0.0.5" \
	/dev/null </dev/null
mentions 1 'warning: *takes the name*encrypt' ctl 1 invite 127.0.0.5

check() { # DATA SETTING
	printf '%s\n' "$2" "data = $1" 'id = n1' 'no-mount = yes' 'insecure = yes' >conf
	"$RAFTFS" --check-config conf
}
for setting in 'listen = 10.0.0.256:1' 'join = 10.0.0.1.2:1' 'join = [fd00:::1]:1' \
	'peers = n1=10.0.0.1:1,n2=10.0..2:1'; do
	mentions 2 'conf:1: *not a valid IP address' check "$PWD/new" "$setting"
done
replies 0 'conf: ok*' check "$PWD/new" 'peers = n1=[fe80::1%lo]:1,n2=10.0.0.256.example:1'
mentions 0 'not a valid IP address' check "${DATA[1]}" "peers = $PEERS,n2=10.0.0.256:1"

note "an address in an unusual form is accepted with a warning"
for host in 10.0.0.010 10.0.8 10.8 0xa.0.0.8 167772168; do
	mentions 0 "warning: *$host is read as 10.0.0.8;" \
		check "$PWD/new" "peers = n1=10.0.0.1:1,n2=$host:1"
done
mentions 0 'read as 10.0.0.2;' check "${DATA[1]}" 'listen = 10.0.2:1'
mentions 0 'read as 10.0.0.2;' check "$PWD/new" $'join = 10.0.2:1\nlisten = 10.0.0.1:1'
replies 0 'conf: ok*' check "$PWD/new" $'listen = 0:1\npeers = n1=10.0.0.10:1,n2=010.example:1'
mentions 1 'warning: *read as 127.0.0.8;' ctl 1 member address absent 127.0.0.010:1
must node_stop 1
mentions 1 'warning: *read as 127.0.0.2;' ctl 1 recover --listen 127.0.2:1
