#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# starter.sh - docker/starter.sh repeats each start that the engine has refused, also the very
# first one of a container. It leaves alone what was only created, was stopped, has no restart
# policy or lacks the label.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/hosts.sh
. tests/lib/sh/images.sh
hosts_begin "$@"

WANTED='--label raftfs.start --restart unless-stopped'

create() { # NAME OPTIONS
	type_on n1 "docker create --name $1 --network none --stop-signal KILL $2 \
		--volume /mnt/volumes/$1:/data tools:1"
}
states() { on n1 "docker ps --all --format '{{.Names}}={{.State}}' | sort | xargs"; }
states_are() { [ "$(states)" = "$*" ]; }
tree_comes() { type_on n1 'mkdir -p /mnt/tree/volumes'; }

host_boot n1
host_start_docker n1
image_of_tools "$SANDBOX/tools.tar" tools:1
type_on n1 'docker load --input $SANDBOX/tools.tar && ln -s tree/volumes /mnt/volumes'
for name in again first idle stopped; do
	create $name "$WANTED"
done
create once '--label raftfs.start'
create other '--restart unless-stopped'

tree_comes
type_on n1 'docker start again stopped && docker stop again stopped && rm -r /mnt/tree'
type_on n1 '! docker start again first once other'
must states_are again=exited first=created idle=created once=created other=created stopped=exited

host_spawn n1 starter sh "$TOP/docker/starter.sh"
tree_comes
wait_for states_are again=running first=running idle=created once=created other=created \
	stopped=exited || fail "$(states)"
