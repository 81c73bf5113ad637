#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# deb.sh - builds the Debian package into BUILD.
#
# usage: packaging/deb.sh BUILD VERSION [ARCH]
#
# It needs the packages of `deps.sh build deb`, but neither root nor a network. With ARCH, it
# cross-compiles with the libraries in BUILD/sysroot (cross.mk).
#
# Debian's tools want debian/ at the top of the sources and write beside them,
# so they work on a copy in BUILD/deb. The package with the debug symbols stays
# there, as do the .buildinfo file and the lists of the linker's inputs.
set -euo pipefail
export LC_ALL=C.UTF-8 TZ=UTC
umask 022

build=$1 version=$2 arch=${3:-}
options=(--build=binary --no-sign --no-pre-clean)

if [ -n "$arch" ]; then
	export RAFTFS_SYSROOT=../../sysroot/root # as seen from the copy
	options+=(--host-arch "$arch" --no-check-builddeps "--build-profiles=cross,nocheck")
	export DEB_BUILD_OPTIONS="${DEB_BUILD_OPTIONS:-} nocheck"
fi
source=$build/deb/raftfs

dpkg-checkbuilddeps packaging/debian/control
rm -rf "$build/deb" "$build"/raftfs_*.deb
mkdir -p "$source"
cp -r --parents Makefile ./*.md base docs fs kv man packaging proto raft "$source"
cp -r packaging/debian "$source"

time=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || date +%s)}
cat >"$source/debian/changelog" <<END
raftfs ($version) unstable; urgency=medium

  * Release $version. NEWS.gz lists the changes.

 -- $(sed -n 's/^Maintainer: //p' packaging/debian/control)  $(date -uRd "@$time")
END

# What was given to the calling make is not meant for this build.
unset MAKEFLAGS MAKELEVEL MFLAGS BUILD CFLAGS DESTDIR PREFIX
(cd "$source" && dpkg-buildpackage "${options[@]}")
cp "$build"/deb/raftfs_*.deb "$build"
cp "$source"/build/*.inputs "$build/deb"
rm -rf "$source"
ls "$build"/raftfs_*.deb
