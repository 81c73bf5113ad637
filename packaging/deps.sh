#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# deps.sh - installs missing packages on Debian 12, Debian 13 and Ubuntu
# 24.04. On other systems it prints their names and leaves it to the build
# to find what is missing. With --or-fail, it fails there instead.
#
# usage: packaging/deps.sh [--or-fail] SET...
#        (build run deb dist arm64 playground check lint test long kubernetes)
#
# If no package is missing, it does nothing and uses no network. Otherwise it
# runs apt-get as root or through sudo. If neither is possible, it prints the
# command to type and exits with code 1.
set -u

fail_with_docker_advice() {
	echo "To run three nodes in Docker instead, type" >&2
	echo "    docker compose -f docker/compose.yaml up --build --wait" >&2
	exit 1
}

# This comes first, because the rest needs a newer bash than macOS has.
if [ "$(uname -s)" != Linux ]; then
	echo "deps.sh: raftfs builds only on Linux, and this is $(uname -s)." >&2
	fail_with_docker_advice
fi

must_install=''
[ "${1:-}" != --or-fail ] || { must_install=yes && shift; }

# The package with the runtime of clang's sanitizers.
runtime=libclang-rt-dev
! grep -qs '^VERSION_CODENAME=bookworm$' /etc/os-release || runtime=libclang-rt-14-dev

declare -A sets=(
	[build]='gcc libc6-dev make pkg-config protobuf-compiler nanopb libncurses-dev
		libnanopb-dev python3-protobuf libfuse3-dev librocksdb-dev liblz4-dev libssl-dev
		libuv1-dev libxxhash-dev uthash-dev libjansson-dev libinih-dev libsystemd-dev
		libmicrohttpd-dev'
	[run]='fuse3 procps'
	[deb]='build-essential debhelper'
	[dist]='binutils g++ libbz2-dev libgflags-dev libsnappy-dev libzstd-dev zlib1g-dev'
	[arm64]='gcc-aarch64-linux-gnu libc6-dev-arm64-cross'
	[playground]='make clang lld wasi-libc patch'
	[check]='libcmocka-dev git patch spin'
	[lint]='clang-tidy shellcheck flake8 mypy eslint node-typescript libcmocka-dev'
	[test]="libcmocka-dev clang clang-format $runtime
		git patch spin vim ed rsync sqlite3 xxd file acl attr man-db curl jq
		python3 python3-lmdb iproute2 util-linux debootstrap iptables tmux btrfs-progs
		xfsprogs haproxy e2fsprogs nodejs rust-coreutils"
	[long]='inotify-tools prometheus prometheus-node-exporter
		certbot logrotate openssl php-cli rrdtool sudo lintian systemd-container
		db5.3-util nfs-ganesha nfs-ganesha-vfs rpcbind libnfs-utils
		qemu-system-x86 qemu-user kmod pebble redis-server python3-plyvel podman
		resource-agents psmisc openssh-client openssh-server faketime locales gcovr nginx-light'
	[kubernetes]='containernetworking-plugins etcd-server'
)
# Docker may be installed from another source, and Debian's packages
# would conflict with it.
command -v dockerd >/dev/null || sets[test]+=' docker.io'
command -v docker-compose >/dev/null || docker compose version >/dev/null 2>&1 ||
	sets[test]+=' docker-compose'
command -v busybox >/dev/null || sets[test]+=' busybox-static'
sets[test]+=" ${sets[playground]}"
# Ubuntu has Chromium only as a snap.
grep -qs '^ID=ubuntu$' /etc/os-release || sets[test]+=' chromium'

wanted=()
for set in "$@"; do
	if [ -z "${sets[$set]:-}" ]; then
		echo "deps.sh: no set named $set (${!sets[*]})" >&2
		exit 2
	fi
	read -r -d '' -a words <<<"${sets[$set]}"
	wanted+=("${words[@]}")
done

if ! command -v dpkg-query >/dev/null || ! command -v apt-get >/dev/null; then
	echo "deps.sh: this system has no apt, so nothing was installed. You need its" \
		"equivalents of these Debian packages:" >&2
	echo "    ${wanted[*]}" >&2
	[ -z "$must_install" ] || fail_with_docker_advice
	exit 0
fi

installed=" $(dpkg-query --show \
	--showformat '${db:Status-Status} ${Package}\n' "${wanted[@]}" fuse \
	2>/dev/null | sed -n 's/^installed //p' | tr '\n' ' ')"
missing=()
for package in "${wanted[@]}"; do
	[[ $installed == *" $package "* ]] || missing+=("$package")
done
[ "${#missing[@]}" -gt 0 ] || exit 0

# fuse3 replaces the package fuse, but apt does not always remove that by
# itself.
[[ $installed != *' fuse '* ]] || missing+=('fuse-')

as_root=()
if [ "$(id -u)" != 0 ]; then
	as_root=(sudo)
	if ! sudo -n true 2>/dev/null && ! { [ -t 0 ] && command -v sudo >/dev/null; }; then
		echo "deps.sh: packages are missing; as root, run" >&2
		echo "    apt-get update && apt-get install" \
			"--no-install-recommends ${missing[*]}" >&2
		exit 1
	fi
fi

apt() {
	"${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get --quiet \
		-o DPkg::Lock::Timeout=120 -o Dpkg::Use-Pty=0 "$@"
}

# The tests need only the programs of these packages. Their services would listen
# on all addresses, so they are masked before they are installed.
declare -A services=(
	[etcd-server]='etcd.service'
	[haproxy]='haproxy.service'
	[nginx-light]='nginx.service'
	[prometheus]='prometheus.service'
	[prometheus-node-exporter]='prometheus-node-exporter.service'
	[nfs-ganesha]='nfs-ganesha.service nfs-ganesha-lock.service'
	[openssh-server]='ssh.service ssh.socket'
	[rpcbind]='rpcbind.service rpcbind.socket'
	[redis-server]='redis-server.service'
	[resource-agents]='logd.service'
)
for package in "${missing[@]}"; do
	read -r -a units <<<"${services[$package]:-}"
	if [ "${#units[@]}" -gt 0 ] && command -v systemctl >/dev/null; then
		echo "deps.sh: masking ${units[*]}; systemctl unmask undoes that"
		"${as_root[@]}" systemctl mask "${units[@]}" || exit 1
	fi
done

echo "deps.sh: installing ${missing[*]}"
apt update || echo "deps.sh: no fresh package lists; trying the old ones" >&2
if ! apt install --yes --no-install-recommends "${missing[@]}"; then
	echo "deps.sh: apt-get could not install ${missing[*]}" >&2
	exit 1
fi
