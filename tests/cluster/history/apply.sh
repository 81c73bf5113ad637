#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# apply.sh - `raftfsctl apply` and `restore` make an exact copy in one step, or
# change nothing and leave nothing. apply_readers.py tests what readers see.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/history.sh

describe() { # DIRECTORY
	(cd "$1" && find . -printf '%p %y %m %U %G %l\n' | sort &&
		find . -type f -exec cksum {} + | sort &&
		find . ! -type l -print0 | sort -z | xargs -0 getfacl -ns)
}
is_copy() { diff <(describe "$1") <(describe "$2"); }
inodes() { echo $(($(stat -f -c '%c - %d' "${MNT[other]}"))); }
inodes_are() { test "$(inodes)" "$1" "$2"; } # OPERATOR COUNT

is_refused() { # TEXT COMMAND...
	local said
	said=$(ctl "$f" "${@:2}" 2>&1) && fail "accepted: ${*:2}"
	[[ $said == *"$1"* ]] || fail "${*:2} says: $said"
}

# Starts an apply of $many that pauses after its last file, until $relay is removed.
begin_apply() {
	local before
	before=$(inodes)
	python3 tests/cluster/history/apply_relay.py "$relay" "${DATA[f]}/control" 4 &
	cluster_state "pid $! $relay"
	must wait_for test -S "$relay"
	"$RAFTFSCTL" --socket "$relay" apply "$many" /app &
	client=$!
	must wait_for inodes_are -eq $((before + 31))
}

command -v setfacl >/dev/null || skip "setfacl is not installed"
# A stale name would only be noticed if the commit takes less than its timeout.
[ "$(df --output=avail /dev/shm | tail -n 1)" -lt 1000000 ] ||
	CLUSTER_BASE=${CLUSTER_BASE:-/dev/shm}
cluster_begin 3
NODE_OPTIONS+=" --timeout $DEADLINE"
cluster_start
l=$(the_leader) && f=$(follower "$l") || exit 1
other=$((6 - l - f)) relay=$CLUSTER_DIR/relay
app=${MNT[other]}/app varied=$CLUSTER_DIR/varied many=$CLUSTER_DIR/many

must mkdir -p "$varied"/{empty,shared/plain} "$many" "$app"
must touch "$many"/{1..30} "$varied/shared/two words"
head -c 2500000 /dev/urandom >"$varied/large"
echo middle | dd of="$varied/sparse" bs=1M seek=3 status=none
must truncate -s 6M "$varied/sparse"
must install -o 12 -g 34 -m 4750 README.md "$varied/program"
must ln -s /nowhere "$varied/shared/link"
must chown -h 56:78 "$varied/shared/link"
must install -d -g 90 -m 2770 "$varied/shared"
must setfacl -m u:12:r-x,d:u:13:rwx "$varied/shared"
echo old >"$app/old"

note "what is refused or killed changes nothing and leaves nothing"
is_refused 'usage: raftfsctl apply' apply "$many"
is_refused 'No such file' apply "$many/missing" /app
is_refused 'the directory above it must exist' apply "$many" /no/app
is_refused 'does not serve this mount' apply "$many" "$app"
is_refused 'Not a directory' apply "$many" /app/old
must mkfifo "$many/fifo"
is_refused 'fifo: Operation not supported' apply "$many" /app
must rm "$many/fifo"
must ctl "$f" limits --bytes 1M
is_refused 'must both fit' apply "$varied" /app
must ctl "$f" limits --bytes 1G --max-file 2M
is_refused "$varied/large: File too large (see raftfsctl limits); nothing was changed" \
	apply "$varied" /app
must ctl "$f" limits --max-file 64M
must wait_for inodes_are -eq 3
begin_apply
must kill -KILL "$client"
wait "$client" 2>/dev/null
must rm "$relay"
must wait_for inodes_are -eq 3
if [ -n "${LONG:-}" ]; then
	begin_apply
	node_kill9 "$f"
	must rm "$relay"
	wait "$client" && fail "apply succeeds without its daemon"
	must wait_for inodes_are -eq 3
	node_start "$f"
fi
must test "$(ls -A "$app")" = old

note "an apply continues over the death of the leader"
inode=$(stat -c %i "$app")
must wait_for ctl "$f" transfer "n$l"
begin_apply
node_kill9 "$l"
must rm "$relay"
must wait "$client"
must is_copy "$many" "$app"
node_start "$l"

note "the copy is exact, and the directory keeps its inode or is made"
must ctl "$f" apply "$varied" /app
must is_copy "$varied" "$app"
must test "$(stat -c %i "$app")" = "$inode"
must test "$(stat -c %b "$app/sparse")" -le "$(stat -c %b "$varied/sparse")"
must ctl "$f" apply "${MNT[f]}/app/shared" /made/
must is_copy "$varied/shared" "${MNT[other]}/made"

note "restore brings back a directory, except for what the history lacks"
must ctl "$f" apply "$varied" /app
version=$(end_version) || exit 1
must rm -r "$app/shared"
must chmod 711 "$app" # with 700 it would stay closed (closed.sh)
echo changed | tee "$app/program" >"$app/added"
echo changed | tee -a "$app/large" >>"$varied/large"
must ctl "$f" forget /app/large
must cp -a "$app" "$CLUSTER_DIR/changed"
changed=$(end_version) || exit 1
is_refused 'nothing was changed' restore "/app@$version"
must is_copy "$CLUSTER_DIR/changed" "$app"
must ctl "$f" restore --except /app/large "/app@$version"
must is_copy "$varied" "$app"
must test "$(stat -c %i "$app")" = "$inode"
must ctl "$f" restore "/app@$changed"
must is_copy "$CLUSTER_DIR/changed" "$app"

note "restore brings back single files and deleted directories"
is_refused 'expected PATH@VERSION' restore /app
is_refused 'did not exist then' restore "/app/added@$version"
is_refused 'No data available' restore "/app/large@$version"
is_refused 'the directory above it must exist' restore "/app/shared/link@$version"
must ctl "$f" restore "/app/shared@$version"
must rm "$app/shared/"{link,'two words'} "$app/added"
for name in program sparse shared/link 'shared/two words'; do
	must ctl "$f" restore "/app/$name@$version"
done
must chmod --reference "$varied" "$app"
must is_copy "$varied" "$app"

note "forget finds a file that was removed in the minute of its apply"
small=$CLUSTER_DIR/small
must mkdir -p "$small/sub"
head -c 500000 /dev/urandom >"$small/key"
must ctl "$f" apply "$small" /made
must rm "${MNT[other]}/made/key" "$small/key"
mentions 0 'Forgot 1 old version' ctl "$f" forget /made/key

note "restore does not remove a file that the history lacks"
must ctl "$f" set /made/sub/file 0
must ctl "$f" limits --history-versions 1
version=$(end_version) || exit 1
for text in 1 2; do
	echo "$text" >"$small/sub/file"
	must ctl "$f" apply "$small" /made
done
is_refused 'No data available' restore "/made@$version"
must test -f "${MNT[other]}/made/sub/file"

note "readers on other nodes"
must wait_for cluster_is_one
must at_length python3 tests/cluster/history/apply_readers.py "$RAFTFSCTL" \
	"${DATA[f]}" "$CLUSTER_DIR" "${MNT[l]}" "${MNT[other]}"

if [ -n "${LONG:-}" ]; then
	note "all old content is freed"
	# A reader has looked a name up in one replaced directory. The kernel keeps
	# that name, and with it the directory's inode (raftfs-calls(7)).
	must wait_for inodes_are -le $(($(find "${MNT[f]}" | wc -l) + 1))
	must trees_are_equal
fi
