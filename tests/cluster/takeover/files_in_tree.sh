#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# files_in_tree.sh - a successor does not wait for files that have been moved into its own
# tree, and replaced by links. PARTS=NAME runs one part.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/puppet.sh
. tests/lib/sh/holder.sh

move_into_tree() { # FILE...
	local file
	for file; do
		[ ! -e "$file" ] || must cp "$file" "${MNT[1]}"
		must ln -sf "${MNT[1]}/${file##*/}" "$file"
	done
}
listens() { [ "$(status_of 1 listen)" = na.test:7420 ]; }
survives_a_crash() {
	daemon_kill9 1
	container_works 1
	must wait_for listens
}
is_not_awaited() { # FILE...
	move_into_tree "$@"
	survives_a_crash
	daemon_upgrade 1
	container_works 1
	must wait_for listens
}

resolver() { is_not_awaited /etc/{hosts,resolv.conf,host.conf,gai.conf}; }
secret() { is_not_awaited "$CLUSTER_DIR/secret"; }
system() { is_not_awaited /etc/{localtime,fstab,fuse.conf,passwd,group}; }
configuration() {
	move_into_tree "$CLUSTER_DIR/conf"
	survives_a_crash
	fails_with "lies in this node's mount" "$RAFTFSCTL" --data "${DATA[1]}" upgrade
}

enter_mount_namespace tests/cluster/takeover/files_in_tree.sh
guard_begin 1
HOLDER_TIMEOUT=$DEADLINE
holder_begin
must cp -a /etc "$CLUSTER_DIR/etc"
must mount --bind "$CLUSTER_DIR/etc" /etc
must rm -f /etc/{nsswitch.conf,hosts}
echo 'hosts: files' >/etc/nsswitch.conf
echo "${ADDR[1]%:*} na.test" >/etc/hosts
(umask 077 && "$RAFTFSCTL" secret >"$CLUSTER_DIR/secret")
echo "secret = $CLUSTER_DIR/secret" >"$CLUSTER_DIR/conf"
PEERS=n1=na.test:7420
unset TZ
cluster_start --config "$CLUSTER_DIR/conf"
export TZ=UTC0 # for the tools of this script
container_begin 1
run_parts resolver secret system configuration
container_end 1
