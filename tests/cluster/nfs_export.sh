#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# limit: 240
# long
# nfs_export.sh - NFS-Ganesha exports the tree of one node. Its clients read, list
# and create files, also after the kernel has forgotten them, after another node
# has renamed them, and after the daemon was replaced.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/cluster.sh
. tests/lib/guard.sh

# Ganesha gets a network, a /run and a /var/lib/nfs of its own, so it reaches no
# service of this machine. Its copies of other tests' mounts would keep those alive.
ganesha_alone() { # MOUNT DIRECTORY
	findmnt --list --noheadings --types fuse.raftfs --output TARGET | grep -vxF "$1" |
		xargs -r -d '\n' umount --lazy --no-canonicalize
	ip link set lo up && mount -t tmpfs tmpfs /run && mount -t tmpfs tmpfs /var/lib/nfs &&
		exec ganesha.nfsd -F -f "$2/conf" -L "$2/log" -p "$2/pid"
}
ganesha_start() {
	local directory=$CLUSTER_DIR/ganesha
	mkdir -p "$directory"
	# Ganesha must not cache attributes, because other nodes change them.
	cat >"$directory/conf" <<EOF
NFS_CORE_PARAM { Protocols = 4; Enable_NLM = false; Enable_RQUOTA = false; }
NFSV4 { Graceless = true; Only_Numeric_Owners = true; }
NFS_KRB5 { Active_krb5 = false; }
EXPORT {
	Export_Id = 1; Path = "${MNT[1]}"; Pseudo = /tree; Filesystem_Id = 7.1;
	Access_Type = RW; Squash = No_Root_Squash; SecType = sys;
	Attr_Expiration_Time = 0;
	FSAL { Name = VFS; }
}
EOF
	unshare --net --mount bash -c "$(declare -f ganesha_alone); ganesha_alone \"\$@\"" \
		_ "${MNT[1]}" "$directory" &
	GANESHA=$!
	cluster_state "pid $GANESHA $directory"
	wait_for 30 grep -qs 'NFS SERVER INITIALIZED' "$directory/log" ||
		fail "Ganesha does not start: $(tail "$directory/log")"
}
ganesha_stop() {
	must kill -TERM "$GANESHA"
	wait_for 30 is_dead "$GANESHA" || fail "Ganesha does not end"
}

client() { # COMMAND [LOCAL_FILE] PATH
	within $((20 * SLOW)) nsenter --target "$GANESHA" --net "${@:1:$#-1}" \
		"nfs://127.0.0.1/tree/${!#}?version=4"
}
reads() { # PATH TEXT
	local found
	found=$(client nfs-cat "$1" 2>&1)
	[ "$found" = "$2" ] || fail "a client reads '$found' from $1, not '$2'"
}
lists() { # PATH NAMES
	local found
	found=$(client nfs-ls "$1" 2>&1 | awk '{ print $NF }' | sort | xargs)
	[ "$found" = "$2" ] || fail "a client lists '$found' in $1, not '$2'"
}
# A remount drops the unused names and inodes of this mount only.
kernel_forgets() { must mount --internal-only --options remount --target "${MNT[1]}"; }

command -v ganesha.nfsd >/dev/null || skip "needs nfs-ganesha and nfs-ganesha-vfs"
command -v nfs-cat >/dev/null || skip "needs libnfs-utils"
guard_begin 3
cluster_start --timeout 30
there=${MNT[2]}
must mkdir -p "$there/app/conf" "$there/archive"
echo one >"$there/app/conf/a"
echo two >"$there/app/conf/b"
ganesha_start
reads app/conf/a one

note "the kernel has forgotten the files"
lists app/conf "a b"
kernel_forgets
reads app/conf/b two
kernel_forgets
lists app/conf "a b"

note "a client creates a file"
seq 500 >"$CLUSTER_DIR/upload" # libnfs 4.0 cannot make longer writes with NFSv4
kernel_forgets
must client nfs-cp "$CLUSTER_DIR/upload" app/conf/c
must cmp "$CLUSTER_DIR/upload" "$there/app/conf/c"

note "another node renames, replaces and removes"
must mv "$there/app/conf" "$there/archive/old"
must sed -i s/one/new/ "$there/archive/old/a"
must rm "$there/archive/old/c"
kernel_forgets
lists archive/old "a b"
reads archive/old/a new
reads archive/old/b two
! client nfs-cat archive/old/c &>/dev/null || fail "a client reads a removed file"

note "the daemon is killed, and upgraded"
daemon_kill9 1
daemon_returns 1
kernel_forgets
reads archive/old/b two
daemon_upgrade 1
kernel_forgets
lists archive/old "a b"
ganesha_stop
