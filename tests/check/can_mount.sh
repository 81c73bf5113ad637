#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# can_mount.sh - packaging/can_mount.sh names the true reason why mounts fail, and leaves neither
# a mount nor a useless device. `make demo` gives that reason before it builds anything.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/cluster.sh

if [ "${1:-}" != --inside ]; then
	[ "$(id -u)" = 0 ] && [ -c /dev/fuse ] && (unshare --mount true <>/dev/fuse) 2>/dev/null ||
		skip 'needs root, /dev/fuse and a mount namespace'
	scratch=$(mktemp -d "${TMPDIR:-/tmp}/raftfs-test.XXXXXX") || exit 1
	trap 'rm -rf "$scratch"' EXIT
	TMPDIR=$scratch unshare --mount tests/check/can_mount.sh --inside
	exit
fi

# The test has its own /dev, and loads no module.
drop_inherited_mounts
must mount -t tmpfs tmpfs "$TMPDIR"
touch "$TMPDIR/null"
must mount --bind /dev/null "$TMPDIR/null"
must mount --rbind "$TMPDIR" /dev
must mount -t tmpfs tmpfs "$TMPDIR"
must install -D -t "$TMPDIR/bin" packaging/can_mount.sh
ln -s /bin/true "$TMPDIR/bin/modprobe"
PATH=$TMPDIR/bin:$PATH

without_capability() { in_time setpriv --inh-caps -sys_admin --bounding-set -sys_admin "$@"; }

replies 1 'there is no /dev/fuse: *' in_time can_mount.sh --root
replies 1 '*CAP_SYS_ADMIN is missing: *' without_capability can_mount.sh --make-device
replies 2 'The demo cannot mount here*CAP_SYS_ADMIN*' \
	without_capability env MAKEFLAGS= make --no-print-directory demo BUILD="$TMPDIR/build"
must mount -o remount,bind,nodev /dev
replies 1 '*a new one cannot be opened: *' in_time can_mount.sh --make-device
must test ! -e /dev/fuse

must mount -o remount,bind,dev /dev
replies 0 '' in_time can_mount.sh --make-device
replies 0 '' in_time can_mount.sh --root
replies 1 '*not root: *sudo' as_nobody can_mount.sh --root
replies 1 'fusermount3 cannot gain privileges: *' as_nobody --no-new-privs can_mount.sh
grep -q '^NoNewPrivs:.1' /proc/self/status || replies 0 '' as_nobody can_mount.sh
chmod 600 /dev/fuse
replies 1 '/dev/fuse cannot be opened (Permission denied): *chmod*' as_nobody can_mount.sh

must mount --bind /dev/null /dev/fuse
replies 1 'mount fails (*' in_time can_mount.sh
replies 0 bin ls -A "$TMPDIR"
