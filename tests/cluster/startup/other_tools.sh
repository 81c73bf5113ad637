#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# other_tools.sh - the installer, raftfs-backup and the scripts in the units need no GNU tools.
# They work with those of BusyBox, and in the long half also with uutils, which is unpacked
# from Debian's package. A stand-in plays systemctl.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/mirror.sh
. tests/lib/sh/packages.sh
command -v busybox >/dev/null || skip "needs busybox"

cluster_begin 1
unpack_archive "$CLUSTER_DIR/archive"
cluster_start
cd "$CLUSTER_DIR" || exit 1
PREFIX=$PWD/prefix
UNITS=$PREFIX/lib/systemd/system

link_busybox() {
	local name
	for name in $(busybox --list); do
		ln -s "$(type -P busybox)" "$TOOLS/$name"
	done
}
link_uutils() {
	local name
	if [ ! -d "$CACHE/uutils" ]; then
		apt-get -qq -o APT::Sandbox::User=root download rust-coreutils ||
			skip "cannot download rust-coreutils"
		must dpkg-deb --extract rust-coreutils_*.deb unpacked
		mkdir -p "$CACHE" && must mv -T unpacked "$CACHE/uutils"
	fi
	for name in "$CACHE"/uutils/usr/lib/cargo/bin/coreutils/*; do
		ln -s "$CACHE/uutils/usr/bin/coreutils" "$TOOLS/${name##*/}"
	done
}

quietly() { # COMMAND...: it succeeds with these tools, and none of them complains
	PATH=$PWD/fake:$TOOLS:$PATH "$@" >out 2>err && [ ! -s err ] || fail "$*: $(cat out err)"
}
run_unit() { # UNIT KEY: runs that command as systemd does, with $WATCHER as its process
	local line
	line=$(sed -z 's/\\\n/ /g' "$UNITS/$1" | sed -n "s/^$2=-\?//p" |
		sed "s|%t/%N|$PWD/unit|g; s|/proc/1/|/proc/$WATCHER/|g; s/%%/%/g; s/[$][$]/$/g" |
		sed 's/\\\\/\\/g')
	quietly bash -c "$line"
}
restarts() { # UNITS: those that the end of a start of the node restarts
	: >restarted
	run_unit raftfs.service ExecStartPost
	[ "$(xargs <restarted)" = "$1" ] || fail "it restarts '$(xargs <restarted)', not '$1'"
}

# Each path unit watches the path that is in the file of its name. None has failed.
must install -D /dev/stdin fake/systemctl <<'END'
#!/bin/bash
case $* in
'show --state=active,failed '*) ls ./*.path | cut -c 3- ;;
*' Paths '*) echo "$(<"${*: -1}") (PathChanged)" ;;
*' restart '*) echo "${*: -1}" >>restarted ;;
esac
END
must mkdir "${MNT[1]}/app"
ln -s "${MNT[1]}/app" link
echo "${MNT[1]}/not/yet/there" >direct.path
echo "$PWD/link/not/yet/there" >linked.path
echo "${MNT[1]}-beside/file" >other.path

it_is_installed() {
	quietly "$UNPACKED/install" --prefix "$PWD//gone/../prefix/."
	must grep -q "^ExecStart=$PREFIX/bin/raftfs " "$UNITS/raftfs.service"
	must test "$(readlink "$PREFIX/share/man/man8/raftfsctl-stat.8")" = raftfsctl-files.8
	printf '%s\n' "mountpoint = ${MNT[1]}" "data = ${DATA[1]}" >"$PREFIX/etc/raftfs/raftfs.conf"
}

# A descriptor of inotify names the device of each watch, as those of process 1 do.
path_units_are_restarted_only_after_a_new_mount() {
	WATCHER=$$
	run_unit raftfs.service ExecStartPre
	restarts 'direct.path linked.path'

	python3 -c 'import ctypes, signal, sys; c = ctypes.CDLL(None)
c.inotify_add_watch(c.inotify_init(), sys.argv[1].encode(), 2); signal.pause()' "${MNT[1]}/app" &
	WATCHER=$!
	cluster_state "pid $WATCHER inotify_init"
	must wait_for grep -rqs sdev: "/proc/$WATCHER/fdinfo"
	restarts 'direct.path linked.path'
	run_unit raftfs.service ExecStartPre
	restarts ''
	kill "$WATCHER" && wait "$WATCHER"
}

backups_are_rotated() {
	local i
	for i in 1 2; do
		quietly "$PREFIX/bin/raftfs-backup" --data "${DATA[1]}" --keep 1 backups
	done
	[[ $(ls backups) == raftfs-00000$i-*Z.backup ]] || fail "it keeps $(ls backups)"
	rm -r backups
}

it_is_removed() {
	quietly "$PREFIX/lib/raftfs/uninstall"
	must test "$(find "$PREFIX" ! -type d)" = "$PREFIX/etc/raftfs/raftfs.conf"
	DESTDIR=new/root quietly "$UNPACKED/install"
	DESTDIR=$PWD/new/root quietly "$UNPACKED/install" --uninstall
}

for kind in busybox ${LONG:+uutils}; do
	note "$kind"
	TOOLS=$PWD/$kind
	mkdir "$TOOLS" && "link_$kind"
	it_is_installed
	path_units_are_restarted_only_after_a_new_mount
	backups_are_rotated
	it_is_removed
done
