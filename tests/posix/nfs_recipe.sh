#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# nfs_recipe.sh - with the commands in docs/recipes.md, NFS-Ganesha lets the named
# clients read one directory as nobody, and refuses everything else.
#
# The script's namespaces are the machine n1. They also have the clients' addresses.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/typing.sh

command -v ganesha.nfsd >/dev/null || skip "needs nfs-ganesha and nfs-ganesha-vfs"
command -v nfs-ls >/dev/null || skip "needs libnfs-utils"
# The paths of the text are used only in namespaces, whose end also clears up.
if [ -z "${HAS_NAMESPACE:-}" ]; then
	unshare --net --mount true || skip "needs namespaces"
	HAS_NAMESPACE=1 CLUSTER_STATE='' exec unshare --net --mount --pid --fork --kill-child \
		--mount-proc --propagation private tests/posix/nfs_recipe.sh
fi
drop_inherited_mounts

NAMED=10.0.0.21 STRANGER=10.0.0.23 GANESHA=''

on() { # NAME COMMAND
	[ "$2" != 'systemctl restart nfs-ganesha' ] || return 0 # the script does that
	in_time bash -c "$2" </dev/null 2>&1
}
restart_ganesha() {
	if [ -n "$GANESHA" ]; then
		must kill -TERM "$GANESHA"
		wait_for is_dead "$GANESHA" || fail "Ganesha does not end"
	fi
	rm -f "$CLUSTER_DIR/ganesha.log"
	ganesha.nfsd -F -L "$CLUSTER_DIR/ganesha.log" -p /run/ganesha.pid &
	GANESHA=$!
	wait_for grep -qs 'NFS SERVER INITIALIZED' "$CLUSTER_DIR/ganesha.log" ||
		fail "Ganesha does not start: $(tail "$CLUSTER_DIR/ganesha.log")"
}
# A connection to a local address comes from that address.
url() { echo "'nfs://$1$2?version=4${3:-}'"; } # CLIENT PATH [OPTIONS]

guard_begin 2
must ip link set lo up
must ip address add "$NAMED" dev lo
must ip address add "$STRANGER" dev lo
for directory in /mnt /run /etc/ganesha /var/lib/nfs; do
	must mount -t tmpfs tmpfs "$directory"
done
MNT[1]=/mnt/raftfs
mkdir "${MNT[1]}"
cluster_start
type_section 'Export a directory by NFS'
# Otherwise no file can be opened for 90 s.
echo 'NFSV4 { Graceless = true; }' >>/etc/ganesha/ganesha.conf
restart_ganesha

mkdir "${MNT[2]}/other"
echo outside >"${MNT[2]}/other/file"
echo one >"${MNT[2]}/public/file"
echo secret | install -m 600 /dev/stdin "${MNT[2]}/public/of-root"
echo secret | install -m 600 -o 820 /dev/stdin "${MNT[2]}/public/of-a-service"

note 'A named client reads what another node writes'
gives n1 "nfs-cat $(url $NAMED /public/file)" one
echo 'two, and longer' >"${MNT[2]}/public/file"
gives n1 "nfs-cat $(url $NAMED /public/file)" 'two, and longer'

note 'Another client is refused'
gives n1 "nfs-cat $(url $STRANGER /public/file)" '*NFS4ERR_NOENT*'
gives n1 "nfs-ls $(url $STRANGER /)" ''

note 'Another directory is refused'
gives n1 "nfs-ls $(url $NAMED /) | sed 's/.* //'" public
for path in /other /public/../other /mnt/raftfs/other /public/.raftfs; do
	gives n1 "nfs-ls $(url $NAMED $path)" '*NFS4ERR_NOENT*'
done

note 'All users are nobody'
gives n1 "nfs-cat $(url $NAMED /public/of-root '&uid=0')" '*NFS4ERR_ACCESS*'
gives n1 "nfs-cat $(url $NAMED /public/of-a-service '&uid=820')" '*NFS4ERR_ACCESS*'

note 'Writing needs RW'
write="nfs-cp ${MNT[2]}/other/file $(url $NAMED /public/new)"
must chown nobody /mnt/raftfs/public
gives n1 "$write" '*NFS4ERR_ROFS*'
must sed -i 's/= RO;/= RW;/' /etc/ganesha/ganesha.conf
restart_ganesha
type_on n1 "$write"
gives n1 "stat -c %U ${MNT[2]}/public/new && cat ${MNT[2]}/public/new" $'nobody\noutside'
