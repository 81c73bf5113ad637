#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# can_mount.sh - finds out whether FUSE mounts work here, before anything is built or installed.
# If they do not, it prints one line with the cause and the remedy, and exits with code 1.
#
# usage: packaging/can_mount.sh [--root | --make-device]
#
#   --root          An ordinary user, who would mount through fusermount3, is not enough.
#   --make-device   Root creates a missing /dev/fuse. It stays only if mounts then work.
set -u

CAP_SYS_ADMIN=21
DOCKER_OPTIONS='--device /dev/fuse --cap-add SYS_ADMIN --security-opt apparmor=unconfined'
made_device='' directory=''

refuse() { # LINE
	echo "$*"
	exit 1
}

# In a container, all options are named at once, so that one more attempt is enough.
lacks() { # CAUSE REMEDY [FURTHER-DOCKER-OPTION]
	if [ -e /.dockerenv ] || [ -e /run/.containerenv ]; then
		refuse "$1: start the container with docker run $DOCKER_OPTIONS${3:+ $3}"
	fi
	refuse "$1: $2"
}

process_status() { sed -n "s/^$1:\t//p" /proc/self/status; } # FIELD
security_profile() { tr -d '\0' </proc/self/attr/current; } 2>/dev/null

make_device() {
	modprobe fuse
	[ -e /dev/fuse ] || { mknod -m 666 /dev/fuse c 10 229 && made_device=yes; }
} 2>/dev/null

check_device() {
	local error
	[ -c /dev/fuse ] || lacks 'there is no /dev/fuse' \
		"run 'modprobe fuse', or give this container the device and CAP_SYS_ADMIN"
	error=$(LC_ALL=C && { : <>/dev/fuse; } 2>&1) && return
	error="/dev/fuse cannot be opened (${error##*: })"
	[[ $error != *'No such device'* ]] ||
		refuse "$error: load the module with 'modprobe fuse' on the host"
	[ "$EUID" = 0 ] || { [ -r /dev/fuse ] && [ -w /dev/fuse ]; } ||
		refuse "$error: use sudo, or open it to all users with 'chmod 666 /dev/fuse'"
	[ -z "$made_device" ] || error='there is no /dev/fuse, and a new one cannot be opened'
	lacks "$error" 'allow the character device 10:229 for this container or service'
}

# The bounding set also limits fusermount3, which is setuid root.
check_capability() {
	(((0x$(process_status CapBnd) >> CAP_SYS_ADMIN) & 1)) ||
		lacks 'the capability CAP_SYS_ADMIN is missing' \
			'give this container or service that capability and /dev/fuse'
}

# A user cannot try to mount, because fusermount3 may not be installed yet.
check_user() {
	[ "$(process_status NoNewPrivs)" != 1 ] ||
		refuse 'fusermount3 cannot gain privileges: run without no-new-privileges, or as root'
	[[ $(security_profile) != docker-default*'(enforce)' ]] ||
		lacks 'AppArmor forbids mounts' 'use a profile that allows them'
}

# No daemon serves this mount. The kernel aborts it as soon as mount(8) exits. With the new
# mount API, mount(8) calls statx(2) on it first, and Linux 6.1 then waits for a daemon.
try_to_mount() {
	local error
	local -x LIBMOUNT_FORCE_MOUNT2=always
	directory=$(mktemp -d 2>/dev/null) ||
		refuse "no directory can be created in ${TMPDIR:-/tmp}: set TMPDIR to another place"
	error=$(LC_ALL=C mount --internal-only --no-mtab --no-canonicalize --types fuse.probe \
		--options "fd=3,rootmode=40000,user_id=0,group_id=$(id -g)" probe "$directory" \
		2>&1 3<>/dev/fuse) && return
	error=${error%%$'\n'*} error=${error##*: } error="mount fails (${error%.})"
	[[ $(security_profile) != *'(enforce)' ]] ||
		lacks "$error under AppArmor" 'use a profile that allows mounts'
	[ "$(process_status Seccomp)" != 2 ] ||
		lacks "$error under a seccomp filter" 'allow mount(2) and umount2(2)' \
			'--security-opt seccomp=unconfined'
	lacks "$error" 'see dmesg, and leave any sandbox or user namespace' \
		'--security-opt label=disable'
}

clean_up() {
	[ -z "$made_device" ] || rm -f /dev/fuse
	[ -n "$directory" ] || return
	umount --internal-only --no-mtab --no-canonicalize --lazy "$directory" 2>/dev/null
	rmdir "$directory"
}

trap clean_up EXIT
case $* in
'') ;;
--root) [ "$EUID" = 0 ] || refuse 'this user is not root: run the same command with sudo' ;;
--make-device) [ "$EUID" != 0 ] || [ -e /dev/fuse ] || make_device ;;
*) echo "usage: $0 [--root | --make-device]" >&2 && exit 2 ;;
esac
check_device
check_capability
if [ "$EUID" = 0 ]; then try_to_mount; else check_user; fi
made_device=''
