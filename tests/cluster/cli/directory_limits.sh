#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# directory_limits.sh - the limits of a directory are exact under writers on all nodes,
# df and health show them, and a container's root cannot lift them. They survive
# restarts, restores and backups.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/history.sh
export LC_ALL=C

has() { # PATH "BYTES USED INODES USED"
	[ "$(ctl 1 limits "$1" --json 2>&1 | grep -oP ': \K(null|\d+)' | xargs)" = "$2" ]
}
must_have() { wait_for has "$@" || fail "$1 should have $2: $(ctl 1 limits "$1" --json)"; }
given_limited() { must ctl 1 mkdir "$1" && must ctl 1 limits "$@" >/dev/null; } # PATH OPTION...
df_shows() {
	[ "$(in_time df -B1 --output=size,used,itotal,iused "$1" | tail -n 1 | xargs)" = "$2" ]
}
# Prints the limits, after it has set them if BYTES and INODES are given.
IOCTL='import fcntl, os, struct, sys
fd = os.open(sys.argv[1], os.O_RDONLY)
if sys.argv[2:]:
    fcntl.ioctl(fd, 0x4020d741, struct.pack("4Q", *map(int, sys.argv[2:]), 0, 0))
print(*struct.unpack("4Q", fcntl.ioctl(fd, 0x8020d740, bytes(32))))'
ioctl() { in_time python3 -c "$IOCTL" "$@"; } # DIRECTORY [BYTES INODES]
ioctl_without_admin() { in_time setpriv --bounding-set -sys_admin python3 -c "$IOCTL" "$@"; }

bad_arguments_are_explained() {
	must in_time mkdir -p "$A/v/a" "$A/v/b" "$A/used/sub"
	must in_time ln -s v "$A/link"
	mentions 2 "bad --bytes '0': expected a size from 4 KiB*, or none" \
		ctl 1 limits /v/a --bytes 0
	mentions 2 "bad --inodes 'many'" ctl 1 limits /v/a --inodes many
	mentions 2 'no such option of limits with a path: --max-file' \
		ctl 1 limits /v/a --max-file 1M
	mentions 2 "bad --bytes 'none'" ctl 1 limits --bytes none
	mentions 2 'must begin with /' ctl 1 limits v/a
	mentions 1 'No such file' ctl 1 limits /missing --bytes 1M
	mentions 1 'leave the path out' ctl 1 limits / --bytes 1M
	mentions 1 'only while it is empty' ctl 1 limits /used --bytes 1M
	mentions 1 'links in the path are not followed' ctl 1 limits /link --bytes 1M
	mentions 0 'directory: none' ctl 1 limits /used/sub --bytes none
	must_have /used/sub 'null null null null null'
	mentions 0 $'directory: /v/a\nbytes: 1 MiB (0 B used)\ninodes: 40 (0 used)' \
		ctl 2 limits "$B/v/a" --bytes 1M --inodes 40
	must in_time mkdir "$A/v/a/sub"
	mentions 1 'limits do not nest' ctl 1 limits /v/a/sub --bytes 8K
	mentions 0 'directory: /v/a' ctl 3 limits /v/a/sub
}

writers_on_all_nodes_meet_the_limits_exactly() {
	local n writers=()
	must in_time touch "$A"/v/a/sub/{1..3}
	for n in 1 2 3; do
		in_time dd if=/dev/zero of="${MNT[n]}/v/a/sub/$n" bs=8K 2>"$CLUSTER_DIR/dd$n" &
		writers+=("$!")
		in_time touch "${MNT[n]}/v/a/$n-"{1..30} 2>/dev/null &
		writers+=("$!")
	done
	wait "${writers[@]}"
	for n in 1 2 3; do
		must grep -q 'No space left' "$CLUSTER_DIR/dd$n"
	done
	mentions 0 1048576 in_time sh -c "cat $B/v/a/sub/* | wc -c"
	mentions 0 40 in_time sh -c "find $B/v/a -mindepth 1 | wc -l"
	must wait_for df_shows "${MNT[3]}/v/a/sub/1" '1048576 1048576 40 40'
	mentions 0 'the directory /v/a uses 1048576 of 1048576 bytes, /v/a uses 40 of 40 inodes' \
		ctl 1 health
	[[ $(in_time cat "$A/.raftfs/health") != */v/a* ]] || fail "every user can read the path"
	mentions 1 'No space left' ctl 1 set /v/a/sub/new x
	mentions 1 'No space left' in_time "$RAFTFSCTL" register "$B/v/a/service" up -- true
	must ctl 1 set /outside 'the rest of the tree is not full'
}

nothing_crosses_the_boundary() {
	mentions 1 'Invalid cross-device link' in_time ln "$A/v/a/sub/1" "$A/out"
	must in_time mv "$B/v/a/sub" "$B/copied"
	must in_time rm "$B"/v/a/?-*
	must in_time mv "$B/v/a" "$B/renamed"
	must_have /renamed '1048576 0 40 0'
}

a_database_survives_its_limit() {
	local sql=(in_time sqlite3 "$B/sql/db")
	given_limited /sql --bytes 1M
	mentions 0 wal "${sql[@]}" 'pragma journal_mode = wal; create table t as select 1'
	mentions 13 'disk is full' "${sql[@]}" 'insert into t values(zeroblob(1500000))'
	mentions 0 $'ok\n1' "${sql[@]}" 'pragma integrity_check; select count(*) from t'
	must in_time rm -r "$B/sql"
}

deleted_files_in_use_count() {
	local name
	must ctl 1 mkdir /scratch
	for name in closed open replaced path empty remote; do
		given_limited "/scratch/$name" --bytes 64K --inodes 10
	done
	given_limited /scratch/many --bytes 64K --inodes 70
	must in_time python3 tests/cluster/cli/deleted_files.py {"$A","$B"}/scratch
	must in_time rm -r "$A/scratch"
}

only_an_administrator_changes_limits() {
	mentions 1 'No data available' ioctl "$A/v/b"
	mentions 1 'not permitted' in_time setpriv --reuid 65534 --regid 65534 --clear-groups \
		/usr/bin/python3 -c "$IOCTL" "$A/v/b" 8192 5
	mentions 0 '8192 5 0 0' ioctl_without_admin "$A/v/b" 8192 5
	mentions 0 '8192 5 0 0' ioctl_without_admin "$B/v/b" 8192 5
	mentions 1 'not permitted' ioctl_without_admin "$A/v/b" 0 0
	mentions 1 'not permitted' in_time unshare --map-root-user python3 -c "$IOCTL" "$A/v/b" 0 0
	mentions 1 'Invalid argument' ioctl "$A/v/b" 100 0
	mentions 0 '4194304 0 0 0' ioctl "$A/v/b" 4194304 0
}

a_full_tree_names_who_has_most() {
	head -c 1500K /dev/urandom >"$CLUSTER_DIR/large"
	must in_time install -o 1234 "$CLUSTER_DIR/large" "$A/v/b/same"
	must in_time install -o 1234 "$CLUSTER_DIR/large" "$A/v/b/changed"
	must ctl 1 limits --bytes 2M >/dev/null 2>&1
	mentions 2 'uid 1234 owns most: 3072000; the directory /v/b has 3072000' ctl 1 health
	must ctl 1 limits --bytes 1G >/dev/null
}

new_content_may_take_the_place_of_old() {
	local source=$CLUSTER_DIR/source target
	must mkdir "$source"
	given_limited /v/c --bytes 1M --inodes 40
	given_limited /d --bytes 1M
	for target in /v/c /v/c /v/c /d/sub /d/sub /d/sub; do
		head -c 1M /dev/urandom >"$source/f"
		must ctl 2 apply "$source" "$target" >/dev/null
		must in_time cmp "$source/f" "$A$target/f"
	done
	mentions 1 'must fit in the limited directory' ctl 2 apply "$source" /d/other
	echo >"$source/g"
	mentions 1 'must fit in the limited directory' ctl 2 apply "$source" /d/sub
	mentions 1 'must fit in the limited directory /d;' ctl 2 apply --dry-run "$source" /d/sub
}

a_restore_brings_limits_back() {
	local old
	must ctl 1 limits /v/c --bytes 512K >/dev/null 2>&1 # below its use
	old=$(end_version) || exit 1
	end_version >/dev/null # the sweep of old content may have opened it again
	must in_time truncate -s 1200K "$A/v/b/changed"
	must ctl 1 limits /v/b --bytes none --inodes 9 >/dev/null

	must ctl 1 forget /v/b/changed >/dev/null
	mentions 0 'with other limits: /v/b' ctl 2 restore --except /v/b/changed "/v/b@$old"
	must_have /v/b '4194304 2764800 null 2'
	must_have /d '1048576 1048576 null 2'
	must in_time rm -r "$A/v/c"
	mentions 0 Restored ctl 2 restore "/v/c@$old"
	must_have /v/c '524288 1048576 40 1'
	must in_time rm -r "$A/v/c"
	must in_time mkdir "$A/v/c"
	mentions 0 Restored ctl 2 restore "/v/c@$old"
	must_have /v/c '524288 1048576 40 1'
	must in_time rm -r "$A/v/c"
	mentions 1 'nothing was changed' ctl 2 restore "/v@$old"
	must in_time cmp -n 1200K "$CLUSTER_DIR/large" "$A/v/b/changed"
	must in_time rm "$A/v/b/changed"
	mentions 0 Restored ctl 2 restore --except /v/b/changed "/v@$old"
	must_have /v/b '4194304 1536000 null 1'
	must_have /v/c '524288 1048576 40 1'
	must in_time cmp "$CLUSTER_DIR/large" "$A/v/b/same"

	must in_time mv "$A/v" "$A/saved"
	given_limited /v --inodes 100
	mentions 1 'limits do not nest*nothing was changed' \
		ctl 2 restore --except /v/b/changed "/v@$old"
}

limits_outlast_restarts_and_backups() {
	must ctl 1 verify >/dev/null
	must ctl 1 snapshot save "$CLUSTER_DIR/backup" >/dev/null
	must in_time "$RAFTFSCTL" snapshot verify "$CLUSTER_DIR/backup" >/dev/null
	node_kill9 2
	must node_stop 3
	mentions 0 'bytes: 4 MiB' ctl 1 limits /saved/b
	mentions 0 '4194304 0 1536000 1' ioctl "$A/saved/b"
	node_start 2
	await_serving 2
	must ctl 2 set /outside again
	mentions 1 'No space left' in_time dd if=/dev/zero of="$B/saved/b/more" bs=1M count=3
}

cluster_begin 3
cluster_start
must chmod 755 "$CLUSTER_DIR"
A=${MNT[1]} B=${MNT[2]}
for promise in bad_arguments_are_explained writers_on_all_nodes_meet_the_limits_exactly \
	nothing_crosses_the_boundary a_database_survives_its_limit deleted_files_in_use_count \
	only_an_administrator_changes_limits a_full_tree_names_who_has_most \
	new_content_may_take_the_place_of_old a_restore_brings_limits_back \
	limits_outlast_restarts_and_backups; do
	note "$promise"
	"$promise"
done
