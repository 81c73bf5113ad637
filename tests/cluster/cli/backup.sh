#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# backup.sh - a backup is made while clients write, and a new cluster starts
# from it and grows. When two of three nodes are lost for good, `raftfsctl
# recover` turns the third into a new cluster. Nodes of the old and the new
# cluster refuse each other.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

forget_mount() { umount -l "${MNT[$1]}" 2>/dev/null; }
writable() { in_time touch "${MNT[$1]}/.w" 2>/dev/null; }
write_on() { # DIRECTORY: until the file $CLUSTER_DIR/over exists
	local i=0
	while [ ! -e "$CLUSTER_DIR/over" ]; do
		in_time sh -c "echo $i >\"$1/load.$((i % 50))\"" || return
		i=$((i + 1))
	done
}

cluster_begin 3
cluster_start
l=$(the_leader) && f=$(follower "$l") || exit 1
m=${MNT[l]}
must mkdir "$m/tree"
for ((i = 0; i < 200; i++)); do
	head -c $((i * 97)) /dev/urandom >"$m/tree/f$i" || fail "cannot write"
done
must ln -s f1 "$m/tree/link"
tree_of "${MNT[f]}/tree" >"$CLUSTER_DIR/before" || fail "cannot read"

note "a backup of a follower, under load"
write_on "$m" &
load=$!
cluster_state "pid $load backup.sh"
said=$(cd "$CLUSTER_DIR" && ctl "$f" snapshot save backup) || fail "no backup"
note "$said"
[[ $said == "saved up to index "* ]] || fail "it says: $said"
[ "$(stat -c %a "$CLUSTER_DIR/backup")" = 600 ] || fail "its mode"
touch "$CLUSTER_DIR/over"
wait "$load"
ctl "$f" snapshot save /no/such/directory/backup 2>"$CLUSTER_DIR/err" &&
	fail "saved nowhere"
grep -q "No such file" "$CLUSTER_DIR/err" || fail "$(cat "$CLUSTER_DIR/err")"
ctl "$f" snapshot 2>/dev/null
[ $? = 2 ] || fail "no usage error"
must mkfifo "$CLUSTER_DIR/pipe"
ctl "$f" snapshot save "$CLUSTER_DIR/pipe" 2>"$CLUSTER_DIR/err" &&
	fail "it replaced a pipe"
grep -q "pipe is a pipe: only a regular" "$CLUSTER_DIR/err" ||
	fail "$(cat "$CLUSTER_DIR/err")"
[ -p "$CLUSTER_DIR/pipe" ] || fail "the pipe is gone"
ctl "$f" snapshot save "${DATA[f]}/identity" 2>"$CLUSTER_DIR/err" &&
	fail "it replaced its own identity"
grep -q "is in the data directory" "$CLUSTER_DIR/err" ||
	fail "$(cat "$CLUSTER_DIR/err")"

note "two nodes are gone for good; the third saves what it has only on request"
for ((i = 1; i <= 3; i++)); do
	[ "$i" = "$f" ] || node_kill9 "$i"
	[ "$i" = "$f" ] || forget_mount "$i"
done
is_alone() { [[ $(status_of "$f" quorum) == no* ]]; }
wait_for is_alone || fail "n$f does not miss the others"
echo good >"$CLUSTER_DIR/late"
must rm "${DATA[f]}/last-backup"
mentions 1 'no quorum*--local' ctl "$f" snapshot save "$CLUSTER_DIR/late"
must grep -qx good "$CLUSTER_DIR/late"
must wait_for has_logged "$f" "refused a backup to $CLUSTER_DIR/late"
replies 1 'raftfsctl: *no quorum*--local*' ctl "$f" snapshot save --stdout
must ctl "$f" snapshot save --local --stdout >"$CLUSTER_DIR/late"
must "$RAFTFSCTL" snapshot verify "$CLUSTER_DIR/late"
said=$(ctl "$f" snapshot save --local "$CLUSTER_DIR/late" 2>"$CLUSTER_DIR/err") ||
	fail "it saves nothing: $(cat "$CLUSTER_DIR/err")"
[[ $said == "saved up to index "* ]] || fail "it says: $said"
replies 0 none status_of "$f" last-backup # an old copy does not count
grep -q "^raftfsctl: snapshot: warning: this node is cut off .* heard at 20" \
	"$CLUSTER_DIR/err" || fail "no warning: $(cat "$CLUSTER_DIR/err")"

note "and is recovered"
node_kill9 "$f"
forget_mount "$f"
in_time "$RAFTFSCTL" --data "${DATA[f]}" recover </dev/null \
	>"$CLUSTER_DIR/said" 2>"$CLUSTER_DIR/err" && fail "without a yes"
grep -q "no terminal to ask for confirmation" "$CLUSTER_DIR/err" ||
	fail "$(cat "$CLUSTER_DIR/err")"
grep -q "are lost" "$CLUSTER_DIR/said" || fail "$(cat "$CLUSTER_DIR/said")"
recover_says() { # RC TEXT INPUT [OPTION...]: runs it on a terminal and types INPUT
	local rc=$1 text=$2 input=$3 got
	shift 3
	printf '%s' "$input" | in_time script -qec \
		"$RAFTFSCTL --data ${DATA[f]} recover $*" /dev/null \
		>"$CLUSTER_DIR/said"
	got=$?
	[ "$got" = "$rc" ] || fail "recover $*: $got: $(cat "$CLUSTER_DIR/said")"
	grep -q -- "$text" "$CLUSTER_DIR/said" || fail "$(cat "$CLUSTER_DIR/said")"
}
recover_says 1 "raftfsctl: recover: nothing changed" $'no\n'
recover_says 1 "raftfsctl: recover: .* belongs to node n$f, not other" '' \
	--id other
recover_says 0 "Done. n$f is a new cluster" $'yes\n'
recover_says 1 "raftfsctl: recover: n$f is the only voter" '' --yes
recover_says 1 "NOT NEEDED" $'no\n' --again
all=$PEERS
PEERS=n$f=${ADDR[f]}
node_start "$f"
await_serving "$f"
writable "$f" || fail "the recovered node takes no write"
[ "$(status_of "$f" members)" = 1 ] || fail "it is not alone"
tree_of "${MNT[f]}/tree" >"$CLUSTER_DIR/after"
cmp "$CLUSTER_DIR/before" "$CLUSTER_DIR/after" || fail "the tree is another"

note "an old node refuses it, and is refused"
PEERS=$all
node_launch "$l"
wait_for grep -q "another cluster" "${LOG[l]}" "${LOG[f]}" ||
	fail "the old node does not say that they are of two clusters"
says_recovered() { ctl "$l" health | grep -q "was probably recovered elsewhere"; }
wait_for says_recovered || fail "n$l advises: $(ctl "$l" health)"
! ctl "$l" health | grep -q "raftfsctl recover" || fail "it advises a second one"
node_kill9 "$l"
forget_mount "$l"
writable "$f" || fail "the old node harmed it"
must node_stop "$f"

note "a damaged backup makes nothing"
cp "$CLUSTER_DIR/backup" "$CLUSTER_DIR/damaged"
printf 'x' | dd of="$CLUSTER_DIR/damaged" bs=1 seek=5000 conv=notrunc \
	2>/dev/null
for ((i = 1; i <= 3; i++)); do
	rm -rf "${DATA[i]}"
done
PEERS=n1=${ADDR[1]}
node_launch 1 --restore "$CLUSTER_DIR/damaged"
wait_for node_is_gone 1 || fail "it started on a damaged backup"
wait "${PID[1]}" 2>/dev/null
PID[1]=''
grep -q "is damaged at offset" "${LOG[1]}" || fail "it does not say why"
[ -z "$(ls "${DATA[1]}" 2>/dev/null)" ] || fail "it left $(ls "${DATA[1]}")"

note "the backup becomes a new cluster"
node_start 1 --restore "$CLUSTER_DIR/backup"
await_serving 1
writable 1 || fail "the restored node takes no write"
tree_of "${MNT[1]}/tree" >"$CLUSTER_DIR/after"
cmp "$CLUSTER_DIR/before" "$CLUSTER_DIR/after" || fail "the tree is another"
must node_stop 1
node_launch 1 --restore "$CLUSTER_DIR/backup"
wait_for node_is_gone 1 || fail "it restored over a data directory"
wait "${PID[1]}" 2>/dev/null
PID[1]=''
grep -q "is not empty" "${LOG[1]}" || fail "it does not say why"
node_start 1

note "and grows"
must ctl 1 member add n2 "${ADDR[2]}"
JOIN[2]=${ADDR[1]}
node_start 2
wait_for members_are 1 "n1=voter n2=voter" || fail "$(members_of 1)"
await_serving 2
writable 2 || fail "n2 takes no write"
tree_of "${MNT[2]}/tree" >"$CLUSTER_DIR/after"
cmp "$CLUSTER_DIR/before" "$CLUSTER_DIR/after" || fail "n2: the tree is another"
must node_stop 2
must node_stop 1
echo fine
