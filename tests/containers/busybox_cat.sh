#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# busybox_cat.sh - the three nodes of docker/compose.yaml replicate echo to the cat of BusyBox,
# while the container of the leader is killed.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/hosts.sh
. tests/lib/sh/images.sh
. tests/lib/sh/compose.sh
compose_find
hosts_begin "$@"

compose() { on n1 "${COMPOSES[-1]} --file $PROJECT/compose.yaml $*"; }
inside() { compose exec -T "$1" sh -ec "'cd /mnt/raftfs; $2'"; } # NODE COMMAND
has_read() { inside n3 "test \$(wc -l </seen) -ge $1"; } # COUNT

host_boot n1
host_start_docker n1
image_of_raftfs "$SANDBOX/raftfs.tar" raftfs:latest flock install
type_on n1 'docker load --input $SANDBOX/raftfs.tar'
PROJECT=$SANDBOX/docker
must install -D -t "$PROJECT" docker/compose.yaml
must compose up --detach --no-build
must wait_for inside n1 'raftfsctl transfer n1; echo on >key'
must inside n3 'cat --help 2>&1 | grep -q BusyBox'

inside n2 'until [ -e stop ]; do echo off-for-now >key; echo on >key; done; echo last >next' &
writer=$!
inside n3 'until [ -e stop ]; do cat key; done >/seen' &
reader=$!
must wait_for has_read 500
must compose kill n1
must wait_for has_read $(($(inside n3 'wc -l </seen') + 500))
must inside n2 ': >stop'
wait "$writer" || fail "an echo has failed"
wait "$reader" || fail "a cat has failed"
must test "$(inside n3 'cat next')" = last
# As on a local disk, the second read of a cat may find the tail of the longer value.
seen=$(inside n3 'cat /seen' | cat -v | grep -vxe -for-now | sort -u | xargs)
must test "$seen" = 'off-for-now on'
must compose down --volumes --timeout 1
