# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced, after guard.sh - NFS-Ganesha exports the mount of n1.
#
#   ganesha_start         returns when it serves /tree at 127.0.0.1 with NFSv4
#   ganesha_stop
#
# The server has namespaces of its own, so it reaches no service of this machine.
# A client runs below: nsenter --target "$GANESHA" --net

ganesha_exec() { # MOUNT DIRECTORY
	# Copies of other tests' mounts would keep their daemons alive.
	findmnt --list --noheadings --types fuse.raftfs --output TARGET | grep -vxF "$1" |
		xargs -r -d '\n' umount --lazy --no-canonicalize
	ip link set lo up && mount -t tmpfs tmpfs /run && mount -t tmpfs tmpfs /var/lib/nfs &&
		exec ganesha.nfsd -F -f "$2/conf" -L "$2/log" -p "$2/pid"
}

ganesha_start() {
	local directory=$CLUSTER_DIR/ganesha
	mkdir -p "$directory"
	rm -f "$directory/log"
	# Ganesha must not cache attributes, because other nodes change them.
	cat >"$directory/conf" <<CONF
NFS_CORE_PARAM { Protocols = 4; Enable_NLM = false; Enable_RQUOTA = false; }
NFSV4 { Graceless = true; Only_Numeric_Owners = true; }
NFS_KRB5 { Active_krb5 = false; }
EXPORT {
	Export_Id = 1; Path = "${MNT[1]}"; Pseudo = /tree; Filesystem_Id = 7.1;
	Access_Type = RW; Squash = No_Root_Squash; SecType = sys;
	Attr_Expiration_Time = 0;
	FSAL { Name = VFS; }
}
CONF
	unshare --net --mount bash -c "$(declare -f ganesha_exec); ganesha_exec \"\$@\"" \
		_ "${MNT[1]}" "$directory" &
	GANESHA=$!
	cluster_state "pid $GANESHA $directory"
	wait_for grep -qs 'NFS SERVER INITIALIZED' "$directory/log" ||
		fail "Ganesha does not start: $(tail "$directory/log")"
}

ganesha_stop() {
	must kill -TERM "$GANESHA"
	wait_for is_dead "$GANESHA" || fail "Ganesha does not end"
}
