# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced - starts the other replicated systems, each with three replicas in
# $CLUSTER_DIR. The filesystems are mounted twice, as on two nodes: at $MOUNT and
# $OTHER_MOUNT. Each system runs in network, mount and process namespaces of its
# own, so nothing else can reach it, and its processes end with the script.

# shellcheck disable=SC2034 # for the scripts that source this file
PEER_NAMES='etcd moosefs glusterfs'
PEER_HOST=10.99.0.1 # on the loopback device; MooseFS and GlusterFS refuse 127/8

installed_peers() {
	! hash etcd 2>/dev/null || printf 'etcd '
	! hash mfsmaster mfschunkserver mfsmount 2>/dev/null || printf 'moosefs '
	! hash glusterd gluster glusterfs 2>/dev/null || printf 'glusterfs '
}

enter_namespaces() { # COMMAND...: the running script, which starts again in them
	[ $$ = 1 ] && [ -n "${BENCH_IS_ISOLATED:-}" ] ||
		BENCH_IS_ISOLATED=1 CLUSTER_BASE=$BENCH_SCRATCH exec unshare \
			--net --mount --propagation private --pid --kill-child --mount-proc "$@"
	# These copies would keep the mounts of other clusters alive.
	umount --all --lazy --no-canonicalize --no-mtab --types fuse,fuse.raftfs,fuse.forget
	must ip link set lo up
	must ip address add "$PEER_HOST/32" dev lo
}

note_version() { # NAME COMMAND...
	echo "# peer $1 $("${@:2}" 2>&1 | grep -oE '[0-9]+(\.[0-9]+)+' | head -n 1)" >>"$FIGURES"
}

etcd_leader_port() {
	local port
	for port in 2371 2372 2373; do
		{
			printf 'GET /metrics HTTP/1.0\r\n\r\n' >&0
			in_time grep -qx 'etcd_server_is_leader 1'
		} 2>/dev/null <>"/dev/tcp/127.0.0.1/$port" && echo "$port" && return
	done
	return 1
}
# As in raftfs, the members encrypt, and a client on the same machine does not.
start_etcd() {
	local i url=http://127.0.0.1 tls=https://127.0.0.1
	note_version etcd etcd --version
	for i in 1 2 3; do
		etcd --name "m$i" --data-dir "$CLUSTER_DIR/m$i" --logger zap --log-level error \
			--listen-client-urls "$url:237$i" --advertise-client-urls "$url:237$i" \
			--listen-peer-urls "$tls:238$i" --initial-advertise-peer-urls "$tls:238$i" \
			--peer-auto-tls \
			--initial-cluster "m1=$tls:2381,m2=$tls:2382,m3=$tls:2383" &
		cluster_state "pid $! $CLUSTER_DIR/m$i"
	done
	wait_for etcd_leader_port || fail "etcd has no leader"
}

moosefs_server() { # MACHINE PROGRAM DIRECTORY SETTING...
	printf '%s\n' 'WORKING_USER = root' 'WORKING_GROUP = root' 'NICE_LEVEL = 0' \
		"DATA_PATH = $3" "${@:4}" >"$3/config"
	on_machine "$1" "$2" -c "$3/config" start
}
moosefs_has_three_copies() {
	in_time sh -c 'rm -f "$1" && echo x >"$1"' _ "$MOUNT/probe" &&
		on_machine 2 mfsfileinfo "$MOUNT/probe" | grep 'copy 3'
}
start_moosefs() {
	local i mount dir=$CLUSTER_DIR master=$PEER_HOST client=$PEER_HOST
	[ -z "$CLUSTER_NET" ] || master=${ADDR[1]%:*} client=${ADDR[2]%:*}
	note_version MooseFS mfsmaster -v
	must mkdir -p "$dir/master" "$dir"/server{1,2,3}/chunks
	echo "$client / rw,alldirs,admin,maproot=0" >"$dir/exports"
	printf 'MFSM NEW' >"$dir/master/metadata.mfs"
	moosefs_server 1 mfsmaster "$dir/master" "EXPORTS_FILENAME = $dir/exports" \
		'TOPOLOGY_FILENAME = /dev/null'
	for i in 1 2 3; do
		echo "$dir/server$i/chunks" >"$dir/disks$i"
		moosefs_server "$i" mfschunkserver "$dir/server$i" \
			"HDD_CONF_FILENAME = $dir/disks$i" \
			"MASTER_HOST = $master" "CSSERV_LISTEN_PORT = 952$i"
	done
	for mount in "$MOUNT" "$OTHER_MOUNT"; do
		on_machine 2 mfsmount "$mount" -H "$master" -o mfsnice=0
	done
	on_machine 2 mfssetgoal 3 "$MOUNT"
	wait_for moosefs_has_three_copies || fail "MooseFS does not make three copies"
}

start_glusterfs() {
	local directory mount
	note_version GlusterFS glusterfs --version
	# These paths are fixed, and may belong to a server of this machine.
	for directory in /var/lib/glusterd /var/log/glusterfs /run; do
		must mount --no-mtab --mkdir -t tmpfs bench "$directory"
	done
	must mkdir /run/gluster /var/log/glusterfs/bricks
	printf '%s\n' 'volume management' 'type mgmt/glusterd' \
		'option working-directory /var/lib/glusterd' 'option transport-type socket' \
		"option transport.socket.bind-address $PEER_HOST" 'end-volume' \
		>"$CLUSTER_DIR/config"
	bounded glusterd -f "$CLUSTER_DIR/config" -L WARNING
	wait_for in_time gluster volume info || fail "glusterd does not answer"
	bounded gluster --mode=script volume create bench replica 3 \
		"$PEER_HOST:$CLUSTER_DIR"/brick{1,2,3} force
	bounded gluster --mode=script volume start bench
	for mount in "$MOUNT" "$OTHER_MOUNT"; do
		bounded glusterfs --volfile-server="$PEER_HOST" --volfile-id=bench "$mount"
		wait_for mountpoint -q "$mount" && wait_for in_time touch "$mount/probe" ||
			fail "GlusterFS takes no writes"
	done
}
