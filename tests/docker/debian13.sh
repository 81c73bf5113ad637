#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# debian13.sh - the sources build and pass `make check` on Debian 13,
# which has a newer compiler and libraries, and packaging/deps.sh installs
# what that needs. The test makes a root directory with packages of the
# mirror that this machine uses.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/mirror.sh

[ "$(id -u)" = 0 ] || skip "needs root, for a root directory of its own"
command -v debootstrap >/dev/null || skip "debootstrap is not installed"
root=$(mktemp -d /var/tmp/raftfs-test.XXXXXX) || exit 1
[ -z "${CLUSTER_STATE:-}" ] || echo "dir $root" >>"$CLUSTER_STATE"
trap 'rm -rf --one-file-system "$root"' EXIT
trap 'exit 1' INT TERM HUP

site=$(debian_sites | sed -n 's/ bookworm$//p' | head -n 1)
debootstrap --variant=minbase --include=make trixie "$root" \
	${site:+"$site"} >"$root.log" 2>&1 || {
	tail -n 5 "$root.log"
	rm -f "$root.log"
	skip "the package mirror of this machine does not give Debian 13"
}
rm -f "$root.log"
apt-config dump 'Acquire::http::Proxy' >"$root/etc/apt/apt.conf.d/90proxy"
mkdir "$root/src"
tar -c --exclude='./build*' --exclude=./.git . | tar -x -C "$root/src" || exit 1
unshare --mount --pid --fork --kill-child chroot "$root" \
	env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LONG= bash -c '
		mount -t proc proc /proc && mount -t devpts devpts /dev/pts &&
			cd /src && make check'
