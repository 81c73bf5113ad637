#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# deps.sh - installs missing packages on Debian 12 and 13, or wherever apt has them.
# On other systems it prints their names and leaves it to the build
# to find what is missing. With --or-fail, it fails there instead.
#
# usage: packaging/deps.sh [--or-fail] SET... [--optional SET...]
#        (build run deb dist arm64 playground site format check lint test more long kubernetes)
#
# If no package is missing, it does nothing and uses no network. Otherwise it
# runs apt-get as root or through sudo. If that is impossible or fails, it prints the
# command to type and exits with code 1, or with 0 if only optional packages are missing.
#
# Only the programs of the packages are needed, so their services are neither started nor
# enabled. The Dockerfile copies only this file and compiler.sh.
set -u

fail_with_docker_advice() {
	echo "To run three nodes in Docker instead, type this in the root of the clone:" >&2
	echo "    docker compose up --wait" >&2
	exit 1
}

# This comes first, because the rest needs a newer bash than macOS has.
if [ "$(uname -s)" != Linux ]; then
	echo "deps.sh: raftfs builds only on Linux, and this is $(uname -s)." >&2
	fail_with_docker_advice
fi

# --- The packages -----------------------------------------------------------------

# On Debian 12, the sets build, run, check and test must add no unit file of systemd.
declare -A sets=(
	[build]='libc6-dev make pkg-config protobuf-compiler nanopb libncurses-dev
		libnanopb-dev python3-protobuf libfuse3-dev librocksdb-dev liblz4-dev libssl-dev
		libuv1-dev libxxhash-dev uthash-dev libjansson-dev libsystemd-dev
		libmicrohttpd-dev libutf8proc-dev'
	[run]='fuse3 procps'
	[deb]='build-essential clang-22 debhelper'
	[dist]='binutils clang-22 libbz2-dev libgflags-dev libsnappy-dev libzstd-dev zlib1g-dev'
	[arm64]='clang-22 binutils-aarch64-linux-gnu'
	[playground]='make clang-22 lld-22 wasi-libc patch cmark'
	[picture]='chromium fonts-dejavu-core pngquant python3'
	[format]='clang-format-22'
	[check]='libcmocka-dev gcc git patch spin'
	[lint]='clang-22 clang-tidy-22 shellcheck flake8 mypy libcmocka-dev'
	# Earlier releases, which tests build, need inih.
	[test]='python3 iproute2 util-linux jq curl acl attr sqlite3 xxd file
		e2fsprogs libinih-dev'
	[more]='libclang-rt-22-dev vim ed rsync man-db python3-lmdb debootstrap iptables tmux
		btrfs-progs xfsprogs haproxy rust-coreutils nginx-light openssl'
	[long]='inotify-tools prometheus prometheus-node-exporter
		certbot logrotate php-cli rrdtool sudo lintian systemd-container
		db5.3-util python3-bsddb3 nfs-ganesha nfs-ganesha-vfs rpcbind libnfs-utils
		qemu-system-arm qemu-system-x86 qemu-user
		kmod pebble redis-server python3-plyvel podman
		resource-agents psmisc openssh-client faketime locales gcovr
		postgresql rabbitmq-server amqp-tools s6'
	[kubernetes]='containernetworking-plugins etcd-server'
)
COMPILER=$(dirname "$0")/compiler.sh
"$COMPILER" >/dev/null || CC='' "$COMPILER" >/dev/null || sets[build]+=' clang-22'
sets[test]+=" ${sets[check]} ${sets[format]}"
# Docker may be installed from another source, and Debian's packages
# would conflict with it.
command -v dockerd >/dev/null || sets[more]+=' docker.io'
command -v docker-compose >/dev/null || docker compose version >/dev/null 2>&1 ||
	sets[more]+=' docker-compose'
# So may Node.js. Tests run it as other users, so one in a home directory does not count.
[[ -x /usr/local/bin/node || -x /usr/bin/node ]] || sets[more]+=' nodejs'
command -v busybox >/dev/null || sets[test]+=' busybox-static'
sets[more]+=" ${sets[playground]}"
# Ubuntu has Chromium only as a snap.
grep -qs '^ID=ubuntu$' /etc/os-release || sets[more]+=' chromium'
sets[site]="${sets[playground]} mkdocs mandoc python3-bs4 python3-markdown-it"
sets[long]+=" ${sets[site]}"

packages_of() { # SET...: prints each package once
	local set
	for set; do
		tr -s ' \t' '\n' <<<"${sets[$set]}"
	done | sort -u
}

missing_of() { # SET...
	local installed
	installed=$(dpkg-query --show --showformat '${db:Status-Status} ${Package}\n' |
		sed -n 's/^installed //p')
	packages_of "$@" | grep -vxFe "$installed" | xargs
}

# --- Installing without services, as root -----------------------------------------

ROOT=${DPKG_ROOT:-}
POLICY=$ROOT/usr/sbin/policy-rc.d
APT=(env DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 apt-get --quiet --yes
	--no-install-recommends -o DPkg::Lock::Timeout=120 -o Dpkg::Use-Pty=0
	-o Dpkg::Options::=--force-confold)

# Packages ask this program before they start or stop a service: see invoke-rc.d(8). It refuses
# only our own installation, so it does no harm if a power cut leaves it behind.
set_policy() {
	restore_policy
	[[ ! -e $POLICY && ! -L $POLICY ]] ||
		mv --backup=numbered "$POLICY" "$POLICY.before-raftfs" || return
	cat >"$POLICY" <<-'END' && chmod 755 "$POLICY"
		#!/bin/sh
		[ -z "$RAFTFS_NO_SERVICES" ] || exit 101
		[ ! -x "$0.before-raftfs" ] || exec "$0.before-raftfs" "$@"
	END
}
restore_policy() {
	! grep -qs RAFTFS_NO_SERVICES "$POLICY" || rm "$POLICY"
	[[ ! -e $POLICY && ! -L $POLICY ]] || return 0 # It is newer than any saved one.
	[[ ! -e $POLICY.before-raftfs && ! -L $POLICY.before-raftfs ]] ||
		mv "$POLICY.before-raftfs" "$POLICY"
}

enabling_links() {
	find "$ROOT"/etc/systemd/{system,user} "$ROOT"/etc/rc?.d/S* -type l -xtype f 2>/dev/null
}

# A new link to an old file stays, because the administrator has made it meanwhile.
disable_new_services() { # OLD-LINKS
	local link
	enabling_links | grep -vxFe "$1" | while read -r link; do
		[ -n "$(find -L "$link" -cnewer "$POLICY")" ] || continue
		case $link in
		*/rc?.d/S*) mv "$link" "${link%/*}/K${link##*/S}" ;;
		*) rm "$link" ;;
		esac
		echo "${link##*/}"
	done | sed 's/^S[0-9][0-9]//' | sort -u | xargs -r echo 'deps.sh: left disabled:'
	[ ! -d "$ROOT/run/systemd/system" ] || systemctl daemon-reload
}

# If dpkg were interrupted, the next run of apt would finish the installation and start the
# services. So neither a signal from the terminal nor a closed output reaches it.
install_without_services() { # PACKAGE...
	local links rc=1 interrupted=''
	"${APT[@]}" install --download-only "$@" || return 1
	exec 9<"${POLICY%/*}" && flock 9 || return 1
	echo 'deps.sh: unpacking; Ctrl-C takes effect when that is complete'
	links=$(enabling_links)
	trap 'interrupted=yes' INT TERM HUP QUIT
	if set_policy; then
		RAFTFS_NO_SERVICES=1 setsid "${APT[@]}" install "$@" </dev/null 2>&1 9<&- |
			setsid tee -p /dev/null
		rc=${PIPESTATUS[0]}
	fi
	trap '' INT TERM HUP QUIT
	disable_new_services "$links"
	restore_policy
	[ -z "$interrupted" ] || return 130
	return "$rc"
}

if [ "${1:-}" = --install ]; then
	install_without_services "${@:2}"
	exit
fi

# --- What is missing, and who may install it --------------------------------------

STEP=$(dirname "$0")/step.sh

can_become_root() {
	[ "$(id -u)" != 0 ] || return 0
	as_root=(sudo)
	sudo -n true 2>/dev/null || { [ -t 0 ] && command -v sudo >/dev/null && sudo true; }
}

shows_steps() { [[ -t 1 && -t 2 && -z ${V:-} && -x $STEP ]]; }

# sudo comes first, so that the line of progress never covers its prompt. sudo may give the
# command a terminal of its own, and then only the exit code tells of a Ctrl-C.
step_as_root() { # TITLE COMMAND...
	local step=() rc=0
	! shows_steps || step=("$STEP" --summary '^deps.sh: left disabled' "$1")
	"${as_root[@]}" "${step[@]}" "${@:2}" || rc=$?
	[ "$rc" != 130 ] || exit 130
	return "$rc"
}

install_sets() { # SET...
	local packages
	read -r -a packages <<<"$(missing_of "$@")"
	[ "${#packages[@]}" -gt 0 ] || return 0
	# fuse3 replaces the package fuse, but apt does not always remove that by itself.
	if [[ " ${packages[*]} " == *' fuse3 '* ]]; then
		! dpkg-query --list fuse 2>/dev/null | grep -q ^ii || packages+=(fuse-)
	fi
	step_as_root 'Installing packages' "$BASH" "$0" --install "${packages[@]}"
}

give_up() { # CAUSE
	missing=$(missing_of "${all[@]}")
	[ -n "$missing" ] || { echo "deps.sh: $1" && exit 1; }
	echo "deps.sh: $1, so these are missing: $missing"
	echo "To install them, run this as root: $0 ${all[*]}"
	[ -z "$(missing_of "${required[@]}")" ] || exit 1
	echo 'Going on without them. The tests that need them will be skipped.'
	exit 0
} >&2

must_install='' is_optional='' required=() all=() as_root=()
for word; do
	if [ "$word" = --or-fail ]; then
		must_install=yes
	elif [ "$word" = --optional ]; then
		is_optional=yes
	elif [ -n "${sets[$word]:-}" ]; then
		all+=("$word")
		[ -n "$is_optional" ] || required+=("$word")
	else
		echo "deps.sh: no set named $word (${!sets[*]})" >&2
		exit 2
	fi
done

if ! command -v dpkg-query >/dev/null || ! command -v apt-get >/dev/null; then
	echo "deps.sh: this system has no apt, so nothing was installed. You need its" \
		"equivalents of these Debian packages:" >&2
	echo "    $(packages_of "${all[@]}" | paste -sd ' ')" >&2
	[ -z "$must_install" ] || fail_with_docker_advice
	exit 0
fi

missing=$(missing_of "${all[@]}")
[ -n "$missing" ] || exit 0
echo "deps.sh: to be installed: $missing"
trap 'exit 130' INT TERM HUP QUIT
can_become_root || give_up 'only root can install packages'
step_as_root 'Updating the package lists' "${APT[@]}" update ||
	echo "deps.sh: no fresh package lists; trying the old ones" >&2
install_sets "${all[@]}" && exit
[ -z "$is_optional" ] || install_sets "${required[@]}"
[[ $missing != *-22* ]] || apt-cache show clang-22 &>/dev/null ||
	give_up 'the sources of apt lack clang 22, which Debian 12 has in bookworm-security'
give_up 'apt-get has failed'
