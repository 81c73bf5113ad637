#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# sysroot.sh - unpacks the libraries that raftfs needs on another architecture
# into DIRECTORY/root, for a cross compiler and an emulator.
#
# usage: packaging/sysroot.sh ARCH DIRECTORY
#
# The packages come from this machine's sources of apt, which checks their
# signatures. That needs no root, and dpkg learns nothing of ARCH. If the directory
# has the libraries already, nothing is done.
set -euo pipefail
umask 022

arch=$1 directory=$(realpath --canonicalize-missing "$2")
root=$directory/root database=$directory/root/var/lib/dpkg
control=$(dirname "$0")/debian/control

# Debian takes libc and GCC's runtime for granted, so the control file does not name them.
runtime=$(dpkg-query --show --showformat '${Depends}' clang-22 | grep -oE 'libgcc-[0-9]+-dev')
libraries="libc6-dev $runtime $(sed -n '/^Build-Depends:/,/^[A-Z]/p' "$control" |
	grep -oE '[a-z0-9.+-]+-dev\b' | xargs)"
# The archive, which only Debian 12 builds, includes what RocksDB needs.
! grep -qs =bookworm /etc/os-release ||
	libraries+=' libbz2-dev libgflags-dev libsnappy-dev libstdc++-12-dev libzstd-dev zlib1g-dev'
wanted="$arch $(grep -s '^VERSION_CODENAME=' /etc/os-release || true) $libraries"
[ "$(cat "$directory/complete" 2>/dev/null)" != "$wanted" ] || exit 0

apt() { "$(dirname "$0")/private_apt.sh" "$arch" "$directory/apt" get "$@"; }

# dpkg-shlibdeps -S learns from $root/DEBIAN which package has which library.
# dpkg-query --root learns the versions and the files from $database.
unpack() { # PACKAGE
	local file
	dpkg-deb --vextract "$1" "$root" | sed -n 's|^\.\(.*[^/]\)$|\1|p' \
		>"$database/info/$(dpkg-deb --field "$1" Package).list"
	printf '%s\nStatus: install ok unpacked\n\n' "$(dpkg-deb --field "$1" \
		Package Source Version Architecture Maintainer Description)" >>"$database/status"
	for file in symbols shlibs; do
		dpkg-deb --info "$1" "$file" >>"$root/DEBIAN/$file" 2>/dev/null || true
	done
}

echo "sysroot.sh: fetching the libraries for $arch into $root"
rm -rf "$directory"/{complete,apt,root}
mkdir -p "$database/info" "$root/DEBIAN"
# One source may lack the architecture while another has it.
apt update || true
# shellcheck disable=SC2086 # a list of words
if ! apt install --yes --download-only --no-install-recommends $libraries; then
	echo "sysroot.sh: the sources of apt do not give the libraries for $arch. Check the" \
		"network. On Ubuntu, add its archive of ports as a source." >&2
	exit 1
fi
for package in "$directory"/apt/archives/*.deb; do
	unpack "$package"
done
rm -r "$directory/apt"

# An absolute link would lead to this machine's own files.
find "$root" -type l -lname '/*' -print0 | while read -r -d '' link; do
	ln --symbolic --relative --force --no-dereference "$root$(readlink "$link")" "$link"
done
# From Debian 13 on, /lib is a link that none of these packages has.
[ -e "$root/lib" ] || ln --symbolic usr/lib "$root/lib"
echo "$wanted" >"$directory/complete"
