#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# compose_released.sh - a cluster that the programs and the docker/compose.yaml of the last release
# have created comes up with its data, in both ways that docker/README.md describes.
# The compose.yaml in the top directory is a project of its own, and leaves that cluster alone.
# A cluster that this release has created with that file comes up with its data, too.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/hosts.sh
. tests/lib/sh/images.sh
. tests/lib/sh/compose.sh
compose_find_2
if [ ! -e /run/sandbox.groups ]; then
	OLD=$(tests/lib/sh/released.sh) || { rc=$?; echo "$OLD"; exit "$rc"; }
	export OLD
fi
hosts_begin "$@"

INNER="$COMPOSE -f docker/compose.yaml"

host_boot n1
host_start_docker n1
RAFTFS_BUILD=$OLD image_of_raftfs "$SANDBOX/old.tar" raftfs:latest flock install
image_of_raftfs "$SANDBOX/new.tar" raftfs:latest flock install
image_of_tools "$SANDBOX/busybox.tar" busybox:latest
HOST_DIRECTORY=$SANDBOX/clone

must install -D -t "$HOST_DIRECTORY/docker" "$OLD/source/docker/compose.yaml"
type_on n1 "docker load --input $SANDBOX/old.tar && $INNER up --wait"
gives n1 "$INNER exec -T n1 raftfs --version" "$("$OLD/raftfs" --version)"
type_on n1 "$INNER exec -T n1 sh -c 'echo old >/mnt/raftfs/key'"

note 'the clone is updated, and the new project comes and goes'
must cp --parents compose.yaml docker/{compose,host}.yaml "$HOST_DIRECTORY"
must "$RAFTFSCTL" secret "$HOST_DIRECTORY/docker/secret"
type_on n1 "docker load --input $SANDBOX/new.tar && $COMPOSE up --wait"
gives n1 "$COMPOSE ls --quiet" $'docker\nraftfs'
gives n1 "$COMPOSE exec -T n1 ls /mnt/raftfs" ''
type_on n1 "$COMPOSE exec -T n1 cat /run/secrets/raftfs | cmp - docker/secret && rm docker/secret"
type_on n1 "$COMPOSE down --volumes --remove-orphans"

note 'the old cluster runs the new programs'
type_on n1 "$INNER up --wait"
for node in n1 n2 n3; do
	gives n1 "$INNER exec -T $node raftfs --version" "$("$RAFTFS" --version)"
	gives n1 "$INNER exec -T $node cat /mnt/raftfs/key" old
done
type_on n1 "$INNER exec -T n2 sh -c 'echo new >>/mnt/raftfs/key'"

note 'it gets the override'
type_on n1 "$(grep -o 'echo COMPOSE_PROJECT_NAME[^`]*' docker/README.md)"
type_on n1 "docker load --input $SANDBOX/busybox.tar && cp docker/host.yaml compose.override.yaml"
type_on n1 "$COMPOSE up --wait"
gives n1 'cat /mnt/raftfs-nodes/n3/key' $'old\nnew'
type_on n1 "$COMPOSE down --volumes"

note 'a clone of the last release is updated'
HOST_DIRECTORY=$SANDBOX/last
must install -D -t "$HOST_DIRECTORY/docker" "$OLD/source/docker/compose.yaml"
must cp "$OLD/source/compose.yaml" "$HOST_DIRECTORY"
type_on n1 "docker load --input $SANDBOX/old.tar && $COMPOSE up --wait"
gives n1 "$COMPOSE exec -T n1 raftfs --version" "$("$OLD/raftfs" --version)"
type_on n1 "$COMPOSE exec -T n1 sh -c 'echo last >/mnt/raftfs/key'"
must cp --parents compose.yaml docker/compose.yaml "$HOST_DIRECTORY"
type_on n1 "docker load --input $SANDBOX/new.tar && $COMPOSE up --wait"
gives n1 "$COMPOSE exec -T n3 raftfs --version" "$("$RAFTFS" --version)"
gives n1 "$COMPOSE exec -T n3 cat /mnt/raftfs/key" last
type_on n1 "$COMPOSE down --volumes"
