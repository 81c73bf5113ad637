#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# install.sh - installs what the package contains below $DESTDIR$PREFIX, or
# removes it. Data directories and a changed configuration file are never touched.
#
# usage: DESTDIR= UNITDIR= PREFIX=/usr/local packaging/install.sh install|uninstall BUILD
#
# With the prefixes /usr and /usr/local, the configuration goes to /etc, and
# mount.raftfs to /usr/sbin, because mount(8) looks nowhere else. If /usr/local is a
# mount of its own, the units go to /usr. With any other prefix, nothing is written outside it.
#
# It runs at the top of the sources, or of the archive of `make dist`. An archive also installs
# its libraries and documents, and a list of all files. So it can be removed without the archive.
set -eu

action=$1 build=$2
root=${DESTDIR:-} prefix=${PREFIX:-/usr/local}
prefix=${prefix%/}
case $prefix in
/usr | /usr/local) etc=/etc sbin=/usr/sbin ;;
*) etc=$prefix/etc sbin=$prefix/sbin ;;
esac
units=${UNITDIR:-$prefix/lib/systemd/system} early_units=/usr/lib/systemd/system
[ "$prefix" = /usr ] && quadlets=/usr/share/containers/systemd || quadlets=$etc/containers/systemd
config=$root$etc/raftfs/raftfs.conf
home=$prefix/lib/raftfs documents=$prefix/share/doc/raftfs
installed=$root$home/installed

is_archive() { [ -d lib/raftfs ]; }
is_under_systemd() { [ "$root$etc" = /etc ] && [ -d /run/systemd/system ]; }

# At boot, systemd reads its units when only / and /usr are mounted. Units that were once put
# into /usr for that reason stay there, so that a removal finds them.
needs_early_units() {
	[ "$prefix" = /usr/local ] && [ -z "${UNITDIR:-}" ] || return 1
	! grep -qs "^ExecStart=$prefix/bin/" "$root$early_units/raftfs.service" || return 0
	[ "$action" = install ] && is_under_systemd &&
		findmnt --noheadings --output TARGET --target "$prefix" | grep -qvxE '/|/usr'
}

# The libraries come before the programs that need them.
each_file_of_archive() { # FUNCTION
	"$1" "$home/uninstall" 755 install
	"$1" "$home/packaging/install.sh" 755 packaging/install.sh
	"$1" "$home/packaging/raftfs.conf" 644 packaging/raftfs.conf
	for file in lib/raftfs/*; do
		"$1" "$prefix/$file" 755 "$file"
	done
	for file in ./*.md LICENSE docs/* licenses/*; do
		"$1" "$documents/${file#./}" 644 "$file"
	done
}

each_file() { # FUNCTION: calls it with TARGET MODE SOURCE, and NAME for a template
	! is_archive || each_file_of_archive "$1"
	for program in raftfs raftfsctl; do
		"$1" "$prefix/bin/$program" 755 "$build/$program"
		"$1" "$prefix/share/bash-completion/completions/$program" 644 \
			packaging/completion.sh
	done
	# The archive and the package have it, and a build only after `make static`.
	[ "$action" = install ] && [ ! -e "$build/raftfsctl-static" ] ||
		"$1" "$prefix/bin/raftfsctl-static" 755 "$build/raftfsctl-static"
	for page in man/*.[1-8]; do
		"$1" "$prefix/share/man/man${page##*.}/${page#man/}" 644 "$page"
	done
	"$1" "$prefix/include/raftfs/ioctl.h" 644 fs/control/ioctl.h
	"$1" "$sbin/mount.raftfs" 755 packaging/mount.raftfs.sh raftfs
	"$1" "$units/raftfs.service" 644 packaging/raftfs.service.in raftfs
	"$1" "$units/raftfs@.service" 644 packaging/raftfs.service.in %i
	for unit in holder.service containers.target; do
		"$1" "$units/raftfs-$unit" 644 "packaging/raftfs-$unit.in" raftfs
		"$1" "$units/raftfs-${unit%.*}@.${unit#*.}" 644 "packaging/raftfs-$unit.in" %i
	done
	"$1" "$units/raftfs-watch@.service" 644 packaging/raftfs-watch.service.in %i
	"$1" "$prefix/bin/raftfs-backup" 755 packaging/raftfs-backup.sh raftfs
	for kind in service timer; do
		"$1" "$units/raftfs-backup.$kind" 644 "packaging/raftfs-backup.$kind.in" raftfs
		"$1" "$units/raftfs-backup@.$kind" 644 "packaging/raftfs-backup.$kind.in" %i
	done
	"$1" "$prefix/bin/raftfs-volumes" 755 "$build/raftfs-volumes"
	for unit in raftfs-volumes.service raftfs-volumes.socket raftfs-volumes-load.service; do
		"$1" "$units/$unit" 644 "packaging/$unit.in" raftfs
	done
	"$1" "$units/docker.service.d/raftfs.conf" 644 packaging/raftfs-volumes-docker.conf
	"$1" "$units/plocate-updatedb.service.d/raftfs.conf" 644 packaging/updatedb.conf
	"$1" "$units/kubepods.slice.d/raftfs.conf" 644 packaging/kubepods.conf
	for kind in container kube pod volume; do
		"$1" "$quadlets/$kind.d/raftfs.conf" 644 packaging/quadlet.conf
	done
	"$1" "$etc/needrestart/conf.d/raftfs.conf" 644 packaging/needrestart.conf
}

# A manual can be found under each name of its section NAME.
each_link() { # FUNCTION: calls it with LINK TARGET
	for page in man/*.[1-8]; do
		section=${page##*.}
		sed -n '/^\.Sh NAME/,/^\.Nd/s/^\.Nm \([^ ]*\).*/\1/p' "$page" | tail -n +2 |
			while read -r name; do
				"$1" "$prefix/share/man/man$section/$name.$section" "${page#man/}"
			done
	done
}

# The rename keeps a daemon that restarts now from finding half a program.
put() {
	[ -z "${V:-}" ] || echo "$root$1"
	install -D -m "$2" "$3" "$root$1.new"
	[ "${4:-}" = %i ] && instance=@%i || instance=''
	[ $# = 3 ] || sed -i "s|@BIN@|$prefix/bin|; s|@ETC@|$etc|; s|@NAME@|$4|
		s|@INSTANCE@|$instance|" "$root$1.new"
	mv -f "$root$1.new" "$root$1"
}
put_link() { ln -sf "$2" "$root$1"; }
remove() { rm -f "$root$1" "$root$1.new"; }
remove_listed() { while read -r file; do remove "$file"; done; }
print_target() { echo "$1"; }

# A unit below /usr/local would hide the new one as soon as that is mounted.
remove_late_unit() {
	case $1 in "$early_units"/*) remove "$prefix${1#/usr}" ;; esac
}

# A holder that a node has started is left over in the unit of the node.
stop_holders() {
	systemctl stop 'raftfs-holder*.service' 'raftfs-containers*.target'
	systemctl kill --all raftfs.service 'raftfs@*.service' 2>/dev/null || true
}

# The list covers both releases until the new one is complete. As with the package, a
# configuration that nobody has changed is renewed.
begin_archive() {
	targets=$(each_file print_target && each_link print_target)
	mkdir -p "$root$home"
	echo "$targets" >>"$installed"
	! cmp -s "$root$home/packaging/raftfs.conf" "$config" ||
		put "$etc/raftfs/raftfs.conf" 644 packaging/raftfs.conf
}
remove_previous_archive() {
	grep -vxF "$targets" "$installed" | remove_listed
	echo "$targets" >"$installed.new"
	mv -f "$installed.new" "$installed"
}

! needs_early_units || units=$early_units
case $action in
install)
	! is_archive || begin_archive
	each_file put
	each_link put_link
	! needs_early_units || each_file remove_late_unit
	! is_archive || remove_previous_archive
	[ -e "$config" ] || install -D -m 644 packaging/raftfs.conf "$config"
	;;
uninstall)
	if is_under_systemd && [ -e "$units/raftfs.service" ]; then
		systemctl stop 'raftfs-backup*.timer' 'raftfs-backup*.service'
		[ ! -e "$units/raftfs-backup.timer" ] ||
			systemctl disable raftfs-backup.timer raftfs-backup@.timer
		[ ! -e "$units/raftfs-volumes.socket" ] ||
			systemctl disable --now raftfs-volumes.socket raftfs-volumes.service
		systemctl stop raftfs.service 'raftfs@*.service' 'raftfs-watch@*.service'
		stop_holders
		systemctl disable raftfs.service raftfs@.service raftfs-watch@.service
	fi
	! cmp -s packaging/raftfs.conf "$config" || rm "$config"
	if [ -d man ]; then
		each_file remove
		each_link remove
	fi
	if [ -e "$installed" ]; then
		remove_listed <"$installed"
		remove "$home/installed"
	fi
	rmdir "$root$etc/raftfs" "$root$units/plocate-updatedb.service.d" \
		"$root$prefix/include/raftfs" "$root$etc/needrestart/conf.d" \
		"$root$etc/needrestart" "$root$units/docker.service.d" \
		"$root$quadlets/container.d" "$root$quadlets/kube.d" "$root$quadlets/pod.d" \
		"$root$quadlets/volume.d" \
		"$root$units/kubepods.slice.d" "$root$home/packaging" "$root$home" \
		"$root$documents/docs" "$root$documents/licenses" "$root$documents" 2>/dev/null || true
	;;
esac
! is_under_systemd || systemctl daemon-reload
