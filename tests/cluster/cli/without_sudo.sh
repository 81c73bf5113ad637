#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# without_sudo.sh - a user who may not ask root's daemon gets its true health, or UNKNOWN.
# The other commands say "sudo".
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

# The user sees $LIB as /var/lib, and has no data directory. The mounts of other tests
# may hang, so they are taken away.
ctl_without_sudo() { # ARGUMENT...
	# shellcheck disable=SC2016 # the inner shell expands it
	in_time unshare --mount sh -c '
		findmnt -rn -t fuse.raftfs -o TARGET | grep -vF "${0%/*}/" |
			xargs -r umount --lazy --no-canonicalize 2>/dev/null
		mount --bind "$0" /var/lib && exec "$@"' "$LIB" \
		setpriv --reuid 65534 --regid 65534 --clear-groups \
		env -i HOME=/nowhere "$CLUSTER_DIR/raftfsctl" "$@"
}
gives() { # CODE PATTERN ARGUMENT...
	said=$(ctl_without_sudo "${@:3}" 2>&1)
	code=$?
	[ "$code" = "$1" ] && grep -q "$2" <<<"$said"
}
must_give() { wait_for gives "$@" || fail "${*:3}: exit code $code: $said"; }

cluster_begin 2
LIB=$CLUSTER_DIR/lib
must chmod 755 "$CLUSTER_DIR"
must install -d -m 755 "$LIB"
must install "$RAFTFSCTL" "$CLUSTER_DIR/raftfsctl"
cluster_start

note "a named node"
must_give 0 '^OK: n1 ' "${MNT[1]}" health
must_give 3 '"action": "run this with sudo' "${MNT[1]}" health --json

note "a mount is there, but no default data directory"
must_give 3 '^UNKNOWN: .*sudo raftfsctl' health

note "root's default data directory is closed, and no mount belongs to it"
must install -d -m 700 "$LIB/raftfs"
must_give 3 '^UNKNOWN: .*/var/lib/raftfs/control.*sudo' health
for command in status top 'member list' 'get /key'; do
	# shellcheck disable=SC2086 # the words of a command
	must_give 1 'Permission denied.*run this with sudo' $command
done

note "the mount is found by its socket"
must_give 0 '^OK: n2 ' --data "${DATA[2]}" health
must node_stop 1
must_give 2 '^CRITICAL: writes fail' --data "${DATA[2]}" health
