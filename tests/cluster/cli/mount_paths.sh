#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# mount_paths.sh - for raftfsctl, a path that begins with the mount point means the file there,
# whatever names the tree has. The mount of another daemon than the named one is refused.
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
replies 0 '*Forgot *' ctl 1 forget "$M/dir/g"

note "paths that do not lead into its mount"
mentions 1 'does not serve this mount' ctl 1 rm "${MNT[2]}/f"
replies 0 'of n2' ctl 2 get /f
replies 1 '*No such file*' ctl 1 get "${M}f"
replies 1 '*No such file*' ctl 1 get "$M/../f"
# Another file system covers /dir.
must ctl 1 set /dir/covered kept
mentions 1 'leads out of raftfs' in_time unshare --mount sh -c \
	'mount -t tmpfs none "$0/dir" && exec "$1" "$0" rm "$0/dir/covered"' "$M" "$RAFTFSCTL"
replies 0 kept ctl 1 get /dir/covered

note "the tree has, or had, a directory with the path of the mount point"
must in_time mkdir -p "$M$M"
must ctl 1 set "$M$M/f" inner
must ctl 1 set "$M/f" outer
replies 0 $'inner\nouter' in_time cat "$M$M/f" "$M/f"
replies 0 outer ctl 1 get "$M/f"
must in_time rm -r "$M$first"
replies 0 '*  file (current)' ctl 1 history "$M/f"
replies 0 '*  deleted (current)' ctl 1 history "$M$M/f"

note "a mount point of one name"
must ctl_with_mnt set /mnt/new changed
replies 0 changed ctl 1 get /new
must ctl_with_mnt rm /mnt/new
replies 0 outer ctl_with_mnt get /mnt/f
replies 0 'Created /mnt.' ctl_with_mnt apply "$CLUSTER_DIR/local" /mnt/mnt/
replies 0 $'dir\nf\nmnt' ctl 1 ls /

note "a link into the mount is refused if the tree has another file with its path"
must ln -s "$M" "$CLUSTER_DIR/link"
replies 0 outer ctl 1 get "$CLUSTER_DIR/link/f"
must in_time install -D /dev/null "$M$CLUSTER_DIR/link/f"
mentions 1 'the tree has another file' ctl 1 rm "$CLUSTER_DIR/link/f"
must in_time test -f "$M/f" -a -f "$M$CLUSTER_DIR/link/f"

note "a mount that is called like a command needs a slash"
must ln -s "$M" "$CLUSTER_DIR/help"
replies 0 outer in_time env -C "$CLUSTER_DIR" "$RAFTFSCTL" ./help get /f
replies 0 'usage: *  get *' in_time env -C "$CLUSTER_DIR" "$RAFTFSCTL" help get
