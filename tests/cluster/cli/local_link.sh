#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# local_link.sh - `.raftfs/name` has the name of the node, and `.raftfs/local` leads
# to that node's directory in the tree, for every user and without a quorum.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
export LC_ALL=C

prints() { # PATTERN COMMAND...
	local output
	output=$(in_time "${@:2}" 2>&1)
	# shellcheck disable=SC2053 # a pattern
	[[ $output = $1 ]] || fail "${*:2}: '$output', not '$1'"
}
NOBODY=(setpriv --reuid 65534 --regid 65534 --clear-groups)

has_name_and_link() { # N
	prints "n$1"$'\n.' "${NOBODY[@]}" sh -c 'cat "$0" && echo .' "${MNT[$1]}/.raftfs/name"
	prints "../nodes/n$1" "${NOBODY[@]}" readlink "${MNT[$1]}/.raftfs/local"
}

listing_agrees_with_lstat() {
	prints 'lrwxrwxrwx 11' stat -c '%A %s' "$A/.raftfs/local"
	prints '-r--r--r-- 3' stat -c '%A %s' "$A/.raftfs/name"
	prints 'local' python3 -c 'import os, sys
for entry in os.scandir(sys.argv[1]):
    assert entry.inode() == os.lstat(entry.path).st_ino, entry
    if entry.is_symlink():  # by the type in the listing
        print(entry.name)' "$A/.raftfs"
}

one_path_leads_to_a_file_of_each_node() {
	local n
	prints '*No such file*' ls "$A/.raftfs/local/"
	must in_time mkdir -p "$A"/nodes/n{1,2} "$A/app"
	must in_time ln -s ../.raftfs/local/port "$A/app/port"
	for n in 1 2; do
		must in_time sh -c "echo 800$n >${MNT[n]}/app/port"
	done
	prints $'8002\n8001' cat "$A/nodes/n2/port" "$B/nodes/n1/port"
	prints $'8001\n8002' "${NOBODY[@]}" cat "$A/app/port" "$B/app/port"
	prints "$B/nodes/n2/port" realpath "$B/app/port"
	prints 8002 unshare --mount sh -c 'mount --bind "$0" /mnt && cat /mnt/app/port' "$B"
}

default_does_not_hide_a_setting() {
	local path
	for path in /.raftfs/local/port //.raftfs/name; do
		prints '*only in a mount*' "$RAFTFSCTL" "$A" get --default 80 "$path"
	done
	prints '*no part of the tree*' "$RAFTFSCTL" get --default 80 "$A/.raftfs/name"
	prints 8001 "$RAFTFSCTL" get --default 80 "$A/.raftfs/local/port"
	prints 80 "$RAFTFSCTL" "$A" get --default 80 /.raftfs2/port
}

link_gives_no_rights() {
	prints '*Permission denied' "${NOBODY[@]}" touch "$A/.raftfs/local/new"
	must in_time chmod 700 "$A/nodes/n1"
	prints '*Permission denied' "${NOBODY[@]}" cat "$A/app/port"
}

neither_can_be_changed() {
	prints '*not permitted' rm "$A/.raftfs/local"
	prints '*not permitted' mv "$A/.raftfs/local" "$A/moved"
	prints '*not permitted' ln "$A/.raftfs/local" "$A/linked"
	prints '*not permitted' chown -h 1 "$A/.raftfs/local"
	prints '*Permission denied' sh -c "echo other >$A/.raftfs/name"
	has_name_and_link 1
}

# The daemon keeps only the latest texts.
link_that_is_held_stays_readable() {
	prints ../nodes/n1 python3 -c 'import os, sys
link = os.open(sys.argv[1], os.O_PATH | os.O_NOFOLLOW)
for _ in range(100):
    os.lstat(sys.argv[1])
print(os.readlink("", dir_fd=link))' "$A/.raftfs/local"
}

cluster_begin 2
must chmod 755 "$CLUSTER_DIR"
A=${MNT[1]} B=${MNT[2]}
NODE_OPTIONS+=" --timeout $((2 * SLOW))"

note "before the cluster is founded"
node_start 1
has_name_and_link 1
node_start 2
must wait_for cluster_is_one
has_name_and_link 2

for promise in listing_agrees_with_lstat one_path_leads_to_a_file_of_each_node \
	default_does_not_hide_a_setting link_gives_no_rights neither_can_be_changed \
	link_that_is_held_stays_readable; do
	note "$promise"
	"$promise"
done

note "without a quorum"
must node_stop 1
has_name_and_link 2
prints 8002 cat "$B/app/port"
