#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# three_machines.sh - docker/raftfs-machine makes a cluster of machines that have only Docker, as
# docker/README.md, "On three machines" says. After a crash of its machine, an application
# comes back by itself, with the tree.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/hosts.sh
. tests/lib/sh/images.sh
. tests/lib/sh/compose.sh
compose_find
hosts_begin "$@"

CLONE=/root/raftfs

install_docker() { # NAME
	host_start_docker "$1"
	type_on "$1" "mkdir $CLONE && cp -r '$TOP/docker' $CLONE && rm /usr/local/bin/*raftfs*"
	type_on "$1" 'docker load --input $SANDBOX/raftfs.tar &&
		docker load --input $SANDBOX/tools.tar && docker tag raftfs-node raftfs-holder'
}

returns_after_a_crash() { # NAME
	host_crash "$1"
	type_on n1 "$COMPOSE exec -T app sh -c 'echo without-$1 >/data/key'"
	host_boot "$1"
	host_start_docker "$1"
	eventually "$1" "$COMPOSE exec -T app grep -x without-$1 /data/key"
	type_on "$1" "$COMPOSE down"
	gives "$1" 'grep raftfs-machine /proc/mounts; ls -A /mnt/raftfs-machine/tree' ''
}

image_of_raftfs "$SANDBOX/raftfs.tar" raftfs-node:latest curl jq
image_of_tools "$SANDBOX/tools.tar" debian:12-slim
for COMPOSE in "${COMPOSES[@]}"; do
	export HOST_DIRECTORY=/root
	host_boot n1 n2 n3
	for name in n1 n2 n3; do install_docker "$name"; done
	compose_type 'On three machines'
	gives n2 "$COMPOSE exec -T app cat /data/key" v
	gives n2 "$COMPOSE exec -T node raftfsctl status" '*encrypted: yes*'
	eventually n2 "$COMPOSE exec -T node raftfsctl status | grep 'hard: yes'"
	returns_after_a_crash n3
	for name in n1 n2 n3; do host_crash "$name" && rm -r "${SANDBOX:?}/$name"; done
done
