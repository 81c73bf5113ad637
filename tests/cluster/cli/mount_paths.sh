#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# mount_paths.sh - raftfsctl accepts a path that begins with the mount point,
# unless the path has a meaning in the tree or the mount is another daemon's.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
export LC_ALL=C

ctl_with_mnt() { # ARGUMENT...: runs raftfsctl where /mnt is a mount of n1
	in_time unshare --mount sh -c 'mount --bind "$0" /mnt && exec "$@"' \
		"$M" "$RAFTFSCTL" /mnt "$@"
}

cluster_begin 2
for n in 1 2; do # two clusters
	PEERS=n$n=${ADDR[n]} node_start "$n"
	await_serving "$n"
	must ctl "$n" set /f "of n$n"
done
M=${MNT[1]}
first=${M#/}
first=/${first%%/*}
must mkdir "$CLUSTER_DIR/local"
echo new >"$CLUSTER_DIR/local/g"

note "each command that takes a path"
replies 0 'of n1' ctl 1 get "$M/f"
replies 0 f ctl 1 ls "$M"
replies 0 'Created /dir.' ctl 1 apply "$CLUSTER_DIR/local" "$M/dir"
version=$(ctl 1 history "$M/dir/g" | awk 'END { print $1 }')
must touch "$CLUSTER_DIR/local/more"
replies 0 'Replaced /dir, *' ctl 1 apply "$CLUSTER_DIR/local" "$M/dir/"
must ctl 1 set "$M/dir/g" changed
replies 0 changed ctl 1 get /dir/g
replies 0 new ctl 1 show "$M/dir/g@$version"
replies 0 'Restored / from *' ctl 1 restore "$M@$version"
replies 0 '*"kind": "folder",*"type": "directory"}*' ctl 1 history --json "$M/dir"
must ctl 1 rm "$M/dir/g"
replies 0 '* delete /dir/g' ctl 1 log --count=1 "$M/dir"
[[ $(ctl 1 watch "$M/f" --since 0 2>&1 | head -n 1) = *' /f' ]] || fail "watch $M/f"

note "paths that are left as they are"
replies 1 '*without the mount point)' ctl 1 rm "${MNT[2]}/f"
replies 1 '*No such file*' ctl 1 get "${M}f"
replies 1 '*No such file*' ctl 1 get "$M/../f"
replies 1 '*without the mount point)' ctl 1 forget "$M/f"
# Another file system covers /dir.
must ctl 1 set /dir/covered kept
replies 1 '*No such file*' in_time unshare --mount sh -c \
	'mount -t tmpfs none "$0/dir" && exec "$1" "$0" rm "$0/dir/covered"' "$M" "$RAFTFSCTL"
replies 0 kept ctl 1 get /dir/covered
must in_time mkdir -p "$M$M"
must ctl 1 set "$M/f" inner
replies 0 inner in_time cat "$M$M/f"
replies 0 'of n1' ctl 1 get /f

note "a deleted first name counts for the history and for changes"
replies 0 'Replaced /dir, *' ctl 1 apply "$CLUSTER_DIR/local" /dir # ends a revision
must in_time rm -r "$M$first"
replies 0 '*  deleted (current)' ctl 1 history "$M/f"
replies 1 '*No such file*' ctl 1 rm "$M/f"
replies 0 'of n1' ctl 1 get "$M/f"

note "a mount point of one name is removed only for reading"
replies 1 '*No such file*' ctl_with_mnt rm /mnt/f
replies 1 '*No such file*' ctl_with_mnt set /mnt/f changed
replies 0 'of n1' ctl_with_mnt get /mnt/f
replies 0 'Created /mnt.' ctl_with_mnt apply "$CLUSTER_DIR/local" /mnt/

note "a mount that is called like a command needs a slash"
must ln -s "$M" "$CLUSTER_DIR/help"
replies 0 'of n1' in_time env -C "$CLUSTER_DIR" "$RAFTFSCTL" ./help get /f
replies 0 'usage: *  get *' in_time env -C "$CLUSTER_DIR" "$RAFTFSCTL" help get
