#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# install.sh - installs programs and manual pages below $DESTDIR$PREFIX.
#
# usage: DESTDIR= PREFIX=/usr/local packaging/install.sh BUILD
#
# raftfs must be on root's PATH for `mount -t fuse.raftfs` and for lines in
# fstab.
set -eu

to=${DESTDIR:-}${PREFIX:-/usr/local}
install -d "$to/bin" "$to/share/man/man7" "$to/share/man/man8"
install -m 755 "$1/raftfs" "$1/raftfsctl" "$to/bin/"
install -m 644 man/raftfs.7 "$to/share/man/man7/"
install -m 644 man/raftfs.8 man/raftfsctl.8 man/raftfsctl-trace.8 "$to/share/man/man8/"
