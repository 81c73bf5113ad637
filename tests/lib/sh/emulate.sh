#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# emulate.sh - runs a command as root under another kernel, in a machine that QEMU emulates.
#
# usage: tests/lib/sh/emulate.sh GUEST [COMMAND [ARGUMENT...]]
#
#   linux-6.1    the kernel of Debian 12
#   linux-5.10   the kernel of Debian 11
#   arm64-16k    Debian 13's kernel for arm64 with pages of 16 KiB. Its /usr has only a few
#                packages of Debian 12, and hides that of this machine.
#
# The guest has one processor and no network device. It sees the files of this
# machine and keeps its own changes in memory. The command starts in the current
# directory with no variables but PATH and HOME, and its exit code is that of
# this script. Code 77 also means that this machine cannot run the guest.
#
# The guest's clock advances by a nanosecond for each instruction, so neither
# the emulation nor a busy host makes a deadline pass in it.
#
# The first call downloads the guest into $CACHE (mirror.sh). Without a command, that is all.
set -u -o pipefail
. "$(dirname "$0")/cluster.sh"
. "$TOP/tests/lib/sh/mirror.sh"
. "$TOP/tests/lib/sh/guest_files.sh"
PATH=$PATH:/usr/sbin

# With a newer processor, libraries choose vector instructions that are slow to emulate.
GUEST_ARCH=amd64 FLAVOR=amd64 CONSOLE=ttyS0 QEMU=(qemu-system-x86_64 -cpu Nehalem)
case ${1:-} in
linux-6.1) CODENAME=bookworm ;;
linux-5.10) CODENAME=bullseye ;;
arm64-16k)
	CODENAME=trixie GUEST_ARCH=arm64 FLAVOR=arm64-16k CONSOLE=ttyAMA0
	QEMU=(qemu-system-aarch64 -machine 'virt,gic-version=3' -cpu cortex-a76)
	;;
*) echo "usage: $0 linux-6.1|linux-5.10|arm64-16k [COMMAND [ARGUMENT...]]" >&2 && exit 2 ;;
esac
NAME=$1 GUEST=$CACHE/$1
shift
SECONDS_MAX=$((40 * DEADLINE)) # on the host; it only ends a guest that hangs

# The first stage mounts the host's files. It has the modules for that; the
# kernel loads all others from $GUEST when it needs them.
first_stage() {
	local action module name
	echo '#!/busybox sh'
	echo 'set -e'
	modprobe --config /dev/null --dirname "$GUEST" --set-version "$VERSION" \
		--show-depends --all virtio_pci 9pnet_virtio 9p overlay |
		while read -r action module _; do
			[ "$action" = insmod ] || continue
			name=$(basename "$module" .xz)
			[ ! -e "$work/initrd/$name" ] || continue
			xz --decompress --stdout --force "$module" >"$work/initrd/$name" || exit
			echo "/busybox insmod /$name"
		done || return
	cat <<-'END'
		/busybox mkdir /lower /scratch /merged
		/busybox mount -t 9p -o ro,trans=virtio,cache=loose,msize=262144 host /lower
		/busybox mount -t tmpfs -o mode=755 memory /scratch
		/busybox mkdir /scratch/upper /scratch/work
		/busybox mount -t overlay overlay /merged \
			-o lowerdir=/lower,upperdir=/scratch/upper,workdir=/scratch/work
		/busybox cp /second-stage /merged/
	END
	[ "$GUEST_ARCH" = amd64 ] || echo "/busybox mount -o bind /merged${GUEST@Q}/usr /merged/usr"
	echo 'exec /busybox switch_root /merged /bin/bash /second-stage'
}

# The second stage is process 1 while the command runs. It leaves the exit code
# in the only directory of the host that it can write.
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
		code=${PIPESTATUS[0]}
		mount --mkdir -t 9p -o trans=virtio,msize=262144 result /run/result
		echo "$code" >/run/result/code
		stty onlcr # waits until the console has sent everything
		echo 0 >/proc/sys/kernel/printk
		"$GUEST/bin/busybox" reboot -nf
	END
}

[ "$(id -u)" = 0 ] || skip "needs root, to give the guest all files"
grep -qs =bookworm /etc/os-release && [ "$(uname -m)" = x86_64 ] ||
	skip "needs Debian 12 on x86-64, whose programs the guest runs"
command -v "${QEMU[0]}" >/dev/null || skip "needs ${QEMU[0]}"
for program in busybox modprobe xz; do
	command -v "$program" >/dev/null || skip "needs $program"
done

must mkdir -p "${GUEST%/*}"
(flock 9 && { [ -e "$GUEST/vmlinuz" ] || fetch_guest "$GUEST" "$CODENAME" "$FLAVOR"; }) \
	9>"$GUEST.lock" || fail "cannot get the kernel of Debian $CODENAME; see guest_files.sh"
VERSION=$(ls "$GUEST/lib/modules")
[[ $VERSION = "${NAME#linux-}".* || $VERSION = *-"$NAME" ]] || fail "$NAME has Linux $VERSION"
[ $# -gt 0 ] || exit 0

work=$(mktemp -d "${TMPDIR:-/tmp}/raftfs-test.XXXXXX") || exit 1
if [ -n "${CLUSTER_STATE:-}" ]; then
	cluster_state "dir $work"
	cluster_state "processes $work/cpio"
fi
qemu=''
trap '[ -z "$qemu" ] || kill "$qemu"; rm -rf "$work"' EXIT
trap 'exit 1' INT TERM HUP
mkdir "$work"/{initrd,result} && cp "$GUEST/bin/busybox" "$work/initrd/" &&
	first_stage >"$work/initrd/init" && chmod +x "$work/initrd/init" &&
	second_stage "$@" >"$work/initrd/second-stage" &&
	(cd "$work/initrd" && find . | busybox cpio -o -H newc) >"$work/cpio" ||
	fail "cannot make the initial RAM disk"

# With random addresses, QEMU would translate a program again each time it runs. A reboot, as
# after a panic, ends QEMU.
timeout "$SECONDS_MAX" "${QEMU[@]}" -nodefaults -display none -no-reboot \
	-accel tcg -icount shift=0 -m 2G -serial stdio \
	-virtfs "local,path=$work/result,mount_tag=result,security_model=none" \
	-virtfs local,path=/,mount_tag=host,readonly=on,security_model=none,multidevs=remap \
	-kernel "$GUEST/vmlinuz" -initrd "$work/cpio" \
	-append "console=$CONSOLE quiet panic=-1 mitigations=off cryptomgr.notests norandmaps" \
	</dev/null &
qemu=$!
wait "$qemu"
qemu=''
[ -s "$work/result/code" ] || fail "the guest has ended before the command"
exit "$(cat "$work/result/code")"
