#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# late_prefix.sh - if /usr/local is a mount of its own, the units are installed where systemd
# finds them before that is mounted. An upgrade moves them there, and a removal takes only
# its own. tests/systemd/process_1.sh boots such a machine.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

EARLY=/usr/lib/systemd/system LATE=/usr/local/lib/systemd/system

# The script runs again in a mount namespace, in which it can change nothing of the machine.
if [ $# = 0 ]; then
	cluster_begin 0
	unshare --mount --propagation private "$0" "$CLUSTER_DIR"
	exit
fi
drop_inherited_mounts
must mount -t tmpfs tmpfs "$1"
for top in usr etc; do
	must mkdir "$1"/{upper,work}-$top
	must mount -t overlay overlay \
		-o "lowerdir=/$top,upperdir=$1/upper-$top,workdir=$1/work-$top" /$top
done
must mount -t tmpfs tmpfs /run
must mkdir -p /run/systemd/system $EARLY
printf '#!/bin/sh\necho "$*" >>/run/calls\n' | must install -D /dev/stdin /run/bin/systemctl
PATH=/run/bin:$PATH

units_in() { find "$1" -path '*raftfs*' -type f -printf '%P\n' 2>/dev/null | sort | xargs; }
has_units() { [ "$(units_in "$1")" = "$2" ] || fail "$1 has '$(units_in "$1")', not '$2'"; }
installer() { must packaging/install.sh "$1" "$BUILD"; } # ACTION
must find $EARLY -path '*raftfs*' -type f -delete

note 'On the mount of /usr, they stay below the prefix'
installer install
ALL=$(units_in $LATE)
must test -n "$ALL"
has_units $EARLY ''

note 'An upgrade on a mount of its own moves them'
must mount --bind /usr/local /usr/local
installer install
has_units $EARLY "$ALL"
has_units $LATE ''
must grep -q '^ExecStart=/usr/local/bin/raftfs ' $EARLY/raftfs.service

note 'A removal finds them, even if the mounts have changed'
must umount /usr/local
installer uninstall
has_units $EARLY ''
must grep -q '^stop raftfs.service' /run/calls

note 'It leaves those of a package alone'
must mount --bind /usr/local /usr/local
echo 'ExecStart=/usr/bin/raftfs -f' >$EARLY/raftfs.service
installer uninstall
has_units $EARLY raftfs.service
