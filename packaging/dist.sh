#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# dist.sh - packs the programs in BUILD/dist into BUILD/raftfs-VERSION-linux-ARCH.tar.gz, with
# their shared libraries, what packaging/install.sh installs, and the licenses.
#
# usage: packaging/dist.sh BUILD VERSION [ARCH]
#
# With ARCH, the programs were cross-compiled with the libraries in BUILD/sysroot (cross.mk).
# It fails if anything in the archive needs more of a system than glibc 2.34 and OpenSSL 3.0.
set -euo pipefail
shopt -s inherit_errexit
export LC_ALL=C
umask 022

build=$1 name=raftfs-$2-linux-${3:-$(dpkg --print-architecture)}
top=$build/dist/$name
root='' machine=$(uname -m)
[ -z "${3:-}" ] || root=$(realpath "$build/sysroot/root") machine=${3/arm64/aarch64}

OF_SYSTEM='ld-linux.*|lib(c|m|dl|rt|pthread)\.so\..*|lib(ssl|crypto)\.so\.3'
OF_SYSTEM_VERSIONS='GLIBC_2\.([0-9]|[12][0-9]|3[0-4])(\.[0-9]+)?|OPENSSL_3\.0\.0'
# Somebody has read the licenses of these. They come with all that they need.
BROUGHT='lib(fuse3|systemd|microhttpd)\.so\..*'

fail() {
	echo "dist.sh: $*" >&2
	exit 1
}

needs_of() { # FILE: prints its libraries that the system need not have
	readelf --dynamic "$1" | sed -n 's/.*(NEEDED).*\[\(.*\)\]/\1/p' |
		{ grep -vxE "$OF_SYSTEM" || true; }
}

check_versions() { # FILE
	local newer
	newer=$(readelf --version-info "$1" | sed -En 's/.* Name: ((GLIBC|OPENSSL)_[^ ]*) .*/\1/p' |
		{ grep -vxE "$OF_SYSTEM_VERSIONS" || true; } | sort -u | xargs)
	[ -z "$newer" ] || fail "${1##*/} needs $newer, which is more than glibc 2.34 and" \
		"OpenSSL 3.0 have. Avoid the newer function, or see packaging/old_glibc.c."
}

query() { dpkg-query --admindir "$root/var/lib/dpkg" "$@"; }

# Debian knows a file under /lib or under /usr/lib, although both are one directory.
package_of() { # FILE
	local file
	file=$(realpath "$1")
	file=${file#"$root"}
	{ query --search "$file" 2>/dev/null || query --search "${file#/usr}" 2>/dev/null; } |
		sed 's/: .*//'
}

declare -A packages=([uthash-dev]=included) # it has only headers

find_library() { # SONAME USER
	if [ -n "$root" ]; then
		find "$root"{/usr,}"/lib/$machine-linux-gnu" -name "$1" -print -quit
	else
		ldd "$2" | awk -v name="$1" '$1 == name { print $3 }'
	fi
}

add_library() { # SONAME USER
	local file library
	[ ! -e "$top/lib/raftfs/$1" ] || return 0
	file=$(find_library "$1" "$2")
	check_versions "$file"
	install "$file" "$top/lib/raftfs/$1"
	packages[$(package_of "$file")]+=" lib/raftfs/$1"
	for library in $(needs_of "$file"); do
		add_library "$library" "$file"
	done
}

add_program() { # FILE
	local library file package
	check_versions "$1"
	install "$1" "$top/bin"
	for library in $(needs_of "$1"); do
		[[ $library =~ ^$BROUGHT$ ]] || fail "${1##*/} needs $library, which a system may" \
			"lack. Link it statically: see PORTABLE in the Makefile."
		add_library "$library" "$1"
	done
	while read -r file; do
		package=$(package_of "$file") || fail "${1##*/} includes $file, which is in no Debian" \
			"package, so its license is unknown. Leave CC unset."
		packages[$package]=included
	done < <(sed -En 's#^(.*\.[ao]):$#\1#p' "$1.inputs" | grep -vF "$build/dist/" | sort -u)
}

add_licenses() {
	local package source version text
	cat <<-END
		raftfs is under the Apache License 2.0. The archive also has the libraries below,
		unchanged from Debian. SOURCE.copyright has the terms of each; the texts that it names
		in /usr/share/common-licenses are in this directory. RocksDB is used under the Apache
		License. Those under the LGPL are files of their own in lib/raftfs, and you may replace
		them. The others are included in the programs.

		The exception is bin/raftfsctl-static, which includes glibc under the LGPL 2.1. To link
		it with another glibc, type "make static" in the sources of this release of raftfs.

		To get the exact sources: apt-get source SOURCE=VERSION on Debian. After Debian has
		replaced that version: debsnap SOURCE VERSION, which asks Debian's snapshot archive.

		SOURCE VERSION WHERE
	END
	for package in "${!packages[@]}"; do
		read -r source version < <(query --show \
			--showformat '${source:Package} ${source:Version}\n' "$package")
		cp "$root/usr/share/doc/${package%:*}/copyright" "$top/licenses/$source.copyright"
		echo "$source $version ${packages[$package]# }"
	done | sort -u
	for text in /usr/share/common-licenses/*; do
		! grep -qF "$text" "$top"/licenses/*.copyright || cp "$text" "$top/licenses"
	done
}

rm -rf "$top" "$build"/raftfs-*-linux-*.tar.gz
trap 'rm -rf "$top" "$top.tar.gz"' EXIT
mkdir -p "$top"/{bin,lib/raftfs,licenses}
for program in raftfs raftfsctl raftfsctl-static raftfs-volumes; do
	add_program "$build/dist/$program"
done
add_licenses >"$top/licenses/README"
cp -r --parents ./*.md LICENSE docs man fs/control/ioctl.h packaging/*.{in,conf} \
	packaging/{install,completion,mount.raftfs,raftfs-backup}.sh "$top"
rm -r "$top"/docs/{playground,site} # they can be built only in the source tree
cp packaging/{alerts.yml,dashboard.json} "$top/docs"
sed "s/@MACHINE@/$machine/" packaging/install_archive.sh >"$top/install"
chmod +x "$top/install"

time=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || date +%s)}
tar --create --gzip --file "$top.tar.gz" --directory "$build/dist" --sort=name --mtime="@$time" \
	--owner=0 --group=0 --numeric-owner --mode=u+w,go-w,a+rX,a-s "$name"
mv "$top.tar.gz" "$build"
echo "$build/$name.tar.gz"
