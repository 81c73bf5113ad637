#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# emulate.sh - runs a command as root under Linux 6.1, the kernel of Debian 12,
# in a machine that QEMU emulates.
#
# usage: tests/lib/sh/emulate.sh COMMAND [ARGUMENT...]
#
# The guest has one processor and no network device. It sees the files of this
# machine and keeps its own changes in memory. The command starts in the current
# directory with no variables but PATH and HOME, and its exit code is that of
# this script. Code 77 also means that this machine cannot run the guest.
#
# The guest's clock advances by a nanosecond for each instruction, so neither
# the emulation nor a busy host makes a deadline pass in it.
#
# The first call downloads the kernel and BusyBox with apt and unpacks them into
# $CACHE (mirror.sh). Neither is installed.
set -u -o pipefail
. "$(dirname "$0")/cluster.sh"
. "$TOP/tests/lib/sh/mirror.sh"
PATH=$PATH:/usr/sbin

GUEST=$CACHE/linux-6.1
SECONDS_MAX=$((40 * DEADLINE)) # on the host; it only ends a guest that hangs

download() { # into the current directory
	local image
	image=$(apt-cache search --names-only '^linux-image-6\.1\.0-[0-9]+-amd64$' |
		cut -d ' ' -f 1 | sort --version-sort | tail -n 1)
	[ -n "$image" ] &&
		apt-get -qq -o APT::Sandbox::User=root download "$image" busybox-static
}

# Of the drivers, only those of virtual devices are kept.
unpack() { # into $GUEST
	rm -rf "$GUEST" && mkdir "$GUEST" && cd "$GUEST" || return
	download || { apt-get -qq update && download; } || return
	dpkg-deb --fsys-tarfile linux-image-*.deb | tar -x --wildcards \
		'./boot/vmlinuz-*' '*/modules.*' '*/kernel/'{crypto,fs,lib,net} \
		'*/kernel/drivers/'{virtio,block/loop.ko,net/veth.ko} || return
	dpkg-deb --fsys-tarfile busybox-static_*.deb | tar -x ./bin/busybox || return
	depmod --basedir . "$(ls lib/modules)" && rm ./*.deb && mv boot/vmlinuz-* vmlinuz
}

# The first stage mounts the host's files. It has the modules for that; the
# kernel loads all others from $GUEST when it needs them.
first_stage() {
	local module
	echo '#!/busybox sh'
	echo 'set -e'
	modprobe --config /dev/null --dirname "$GUEST" --set-version "$VERSION" \
		--show-depends --all virtio_pci 9pnet_virtio 9p overlay |
		while read -r _ module _; do
			[ ! -e "$work/initrd/${module##*/}" ] || continue
			cp "$module" "$work/initrd/" || exit
			echo "/busybox insmod /${module##*/}"
		done || return
	cat <<-'END'
		/busybox mkdir /lower /scratch /merged
		/busybox mount -t 9p -o ro,trans=virtio,cache=loose,msize=262144 host /lower
		/busybox mount -t tmpfs -o mode=755 memory /scratch
		/busybox mkdir /scratch/upper /scratch/work
		/busybox mount -t overlay overlay /merged \
			-o lowerdir=/lower,upperdir=/scratch/upper,workdir=/scratch/work
		/busybox cp /second-stage /merged/
		exec /busybox switch_root /merged /bin/bash /second-stage
	END
}

# The second stage is process 1 while the command runs. It sends the exit code
# to the second serial port.
second_stage() { # COMMAND...
	declare -p GUEST PATH
	printf 'directory=%q\ncommand=(%s)\n' "$PWD" "${*@Q}"
	cat <<-'END'
		set -e
		mount -t proc proc /proc
		mount -t sysfs sysfs /sys
		mount -t devtmpfs devtmpfs /dev
		mkdir -p /dev/pts /dev/shm /lib/modules
		mount -t devpts devpts /dev/pts
		mount -t tmpfs tmpfs /dev/shm
		mount -t tmpfs tmpfs /run
		mkdir -m 1777 /run/tmp
		ln -s /proc/self/fd /dev/fd
		ln -s fd/0 /dev/stdin
		ln -s fd/1 /dev/stdout
		ln -s fd/2 /dev/stderr
		mount --bind "$GUEST/lib/modules" /lib/modules
		modprobe --all fuse loop
		chmod 666 /dev/fuse
		mount -t fusectl fusectl /sys/fs/fuse/connections
		echo localhost >/proc/sys/kernel/hostname
		ip link set lo up
		stty -onlcr
		cd "$directory"
		set +e
		env -i PATH="$PATH" HOME=/root TMPDIR=/run/tmp "${command[@]}" </dev/null 2>&1 | cat
		echo -n "${PIPESTATUS[0]}" >/dev/ttyS1
		stty onlcr # waits until the console has sent everything
		echo 0 >/proc/sys/kernel/printk
		"$GUEST/bin/busybox" reboot -nf
	END
}

[ $# -gt 0 ] || { echo "usage: $0 COMMAND [ARGUMENT...]" >&2; exit 2; }
[ "$(id -u)" = 0 ] || skip "needs root, to give the guest all files"
grep -qs =bookworm /etc/os-release && [ "$(uname -m)" = x86_64 ] ||
	skip "needs Debian 12 on x86-64, whose programs the guest runs"
command -v qemu-system-x86_64 >/dev/null || skip "needs qemu-system-x86_64"
command -v modprobe >/dev/null || skip "needs modprobe"

must mkdir -p "${GUEST%/*}"
(flock 9 && { [ -e "$GUEST/vmlinuz" ] || unpack; }) 9>"$GUEST.lock" ||
	fail "cannot get the kernel of Debian 12"
VERSION=$(ls "$GUEST/lib/modules")

work=$(mktemp -d "${TMPDIR:-/tmp}/raftfs-test.XXXXXX") || exit 1
if [ -n "${CLUSTER_STATE:-}" ]; then
	cluster_state "dir $work"
	cluster_state "processes $work/cpio"
fi
qemu=''
trap '[ -z "$qemu" ] || kill "$qemu"; rm -rf "$work"' EXIT
trap 'exit 1' INT TERM HUP
mkdir "$work/initrd" && cp "$GUEST/bin/busybox" "$work/initrd/" &&
	first_stage >"$work/initrd/init" && chmod +x "$work/initrd/init" &&
	second_stage "$@" >"$work/initrd/second-stage" &&
	(cd "$work/initrd" && find . | ./busybox cpio -o -H newc) >"$work/cpio" ||
	fail "cannot make the initial RAM disk"

# With a newer processor, libraries choose vector instructions that are slow to
# emulate. With random addresses, QEMU would translate a program again each time
# it runs. A reboot, as after a panic, ends QEMU.
timeout "$SECONDS_MAX" qemu-system-x86_64 -nodefaults -display none -no-reboot \
	-accel tcg -icount shift=0 -cpu Nehalem -m 2G \
	-serial stdio -serial "file:$work/code" \
	-virtfs local,path=/,mount_tag=host,readonly=on,security_model=none,multidevs=remap \
	-kernel "$GUEST/vmlinuz" -initrd "$work/cpio" \
	-append 'console=ttyS0 quiet panic=-1 mitigations=off cryptomgr.notests norandmaps' \
	</dev/null &
qemu=$!
wait "$qemu"
qemu=''
[ -s "$work/code" ] || fail "the guest has ended before the command"
exit "$(cat "$work/code")"
