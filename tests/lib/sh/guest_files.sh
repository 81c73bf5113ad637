# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced, after mirror.sh - downloads what a guest of emulate.sh needs. Nothing is installed.
#
# The packages come from this machine's mirror of Debian. If that has dropped an old release,
# DEBIAN_SITE names one that has it.

# The programs of a guest that cannot run those of this machine.
GUEST_PACKAGES=(acl attr bash coreutils dash diffutils findutils fuse3 grep gzip iproute2 jq kmod
	libc-bin libssl3 mawk mount procps python3 sed sqlite3 tar util-linux)

guest_apt() { "$TOP/packaging/private_apt.sh" "$GUEST_ARCH" apt "$@"; }

use_release() { # CODENAME
	local site=${DEBIAN_SITE:-$(debian_sites | sed -n 's/ bookworm$//p' | head -n 1)}
	local keys=/usr/share/keyrings/debian-archive-keyring.gpg
	rm -rf apt && mkdir apt || return
	[ "$1" = bookworm ] || echo "deb [signed-by=$keys] $site $1 main" >apt/sources.list
	guest_apt get update || true # One source may lack the architecture while another has it.
}

unpack_package() { # FILE [PATTERN...]
	dpkg-deb --fsys-tarfile "$1" | tar -x --keep-directory-symlink --wildcards "${@:2}"
}

# Of the drivers, only those of virtual devices are kept.
fetch_kernel() { # FLAVOR
	local image
	image=$(guest_apt cache depends "linux-image-$1" | sed -n 's/^ *Depends: \(linux-im\)/\1/p')
	guest_apt get download "$image" busybox-static &&
		unpack_package linux-image-*.deb './boot/vmlinuz-*' '*/modules.*' \
			'*/kernel/'{crypto,fs,lib,net} \
			'*/kernel/drivers/'{virtio,'block/loop.ko*','net/veth.ko*'} &&
		unpack_package busybox-static_*.deb '*/bin/busybox' &&
		depmod --basedir . "$(ls lib/modules)"
}

# The last two steps stand in for the scripts of the packages.
fetch_programs() {
	local package
	guest_apt get install --download-only --no-install-recommends "${GUEST_PACKAGES[@]}" ||
		return
	for package in apt/archives/*.deb; do
		unpack_package "$package" || return
	done
	ln -s mawk usr/bin/awk && /usr/bin/python3 -m compileall -q usr/lib/python3.*
}

fetch_guest() ( # DIRECTORY CODENAME FLAVOR: the file vmlinuz appears last
	umask 022
	rm -rf "$1" && mkdir -p "$1"/usr/{bin,lib,sbin} && cd "$1" && ln -s usr/* . || exit
	[ -n "$(debian_sites)" ] || apt-get -qq update
	use_release "$2" && fetch_kernel "$3" || exit
	[ "$GUEST_ARCH" = amd64 ] || { use_release bookworm && fetch_programs; } || exit
	rm -r apt ./*.deb && mv boot/vmlinuz-* vmlinuz
)
