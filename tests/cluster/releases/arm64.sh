#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# arm64.sh - `make deb ARCH=arm64` builds a package for that architecture, and its node
# works in an encrypted cluster with nodes of this machine. Snapshots and backups cross
# both ways, all replicas are equal, and the node leads, mounts and breaks a tie.
#
# The node runs under qemu-user, as an ARMv8.0 processor. The kernel, the size of
# pages and the order of memory accesses remain those of this machine.
#
# ARM64_PACKAGE names a package that was built before.
set -u
cd "$(dirname "$0")/../../.." || exit 1
CLUSTER_NET=netns
. tests/lib/sh/cluster.sh
. tests/lib/sh/encrypted.sh

[ "$(uname -m)" = x86_64 ] || skip "needs amd64"
command -v qemu-aarch64 >/dev/null || skip "needs qemu-user"
SYSROOT=$BUILD-arm64/sysroot/root
LIBRARIES=$SYSROOT/usr/lib/aarch64-linux-gnu:$SYSROOT/lib/aarch64-linux-gnu

needs_of() { readelf --dynamic "$1" | sed -n 's/.*NEEDED.*\[\(lib.*\)\]/\1/p'; } # PROGRAM
package_of() { # LIBRARY
	awk -v library="$1" '$1 ".so." $2 == library { print $3 }' "$SYSROOT/DEBIAN/shlibs"
}
check_program() { # PROGRAM DEPENDENCIES
	local library
	readelf --file-header "$1" | grep -q AArch64 || fail "$1 is not for arm64"
	# _FORTIFY_SOURCE works only with optimization.
	grep -qa __snprintf_chk "$1" || fail "$1 is not optimized"
	for library in $(needs_of "$1"); do
		[[ " $2 " == *" $(package_of "$library") "* ]] || fail "no $library in: $2"
	done
}
check_package() { # PACKAGE
	local depends program
	must test "$(dpkg-deb --field "$1" Architecture)" = arm64
	depends=$(dpkg-deb --field "$1" Depends | sed 's/ ([^)]*)//g; s/,//g')
	[[ $depends != *@(-cross|:)* ]] || fail "it depends on $depends"
	for program in raftfs raftfsctl raftfs-volumes; do
		check_program "$UNPACKED/usr/bin/$program" "$depends"
	done
	replies 0 "$("$RAFTFSCTL" --version)" \
		qemu-aarch64 "$UNPACKED/usr/bin/raftfsctl-static" --version
}

# The loader is called by name, because qemu's -L would redirect other paths as well.
emulate() { # PROGRAM: makes $CLUSTER_DIR/PROGRAM
	install -m 755 /dev/stdin "$CLUSTER_DIR/$1" <<-END
		#!/bin/sh
		exec qemu-aarch64 -cpu cortex-a53 "$SYSROOT/lib/ld-linux-aarch64.so.1" \\
			--library-path "$LIBRARIES" "$UNPACKED/usr/bin/$1" "\$@"
	END
}
arm64() { RAFTFS=$CLUSTER_DIR/raftfs RAFTFSCTL=$CLUSTER_DIR/raftfsctl "$@"; } # FUNCTION...

# Names and values have bytes above 127, which are negative only as a char of amd64.
fill() { # DIRECTORY
	must mkdir "$1" "$1/"$'\xff\x80dir'
	must cp -a docs "$1/"
	must dd if=/dev/urandom of="$1/"$'large\xe9' bs=1M count=3 status=none
	must truncate --size 70000 "$1/hole"
	must ln "$1/hole" "$1/link"
	must ln -s $'\xfe/nowhere' "$1/symlink"
	must mknod "$1/device" c 300 70000
	must setfattr -n $'user.\xe4' -v 0xff00807f "$1/link"
	must setfacl -m u:4000000000:rw "$1/link"
	must touch -d '1960-01-01 00:00:00.123456789' "$1/old"
	must flock "$1/old" mv "$1/docs" "$1/moved"
}
# Erasing cuts the logs, so the next member needs a snapshot.
cut_logs() { # N
	must ctl "$1" set /erased value
	must ctl "$1" rm /erased
	must in_time "$RAFTFSCTL" --data "${DATA[$1]}" forget --wait /erased
}
has_come_by_snapshot() { must test "$(status_of "$1" snapshots-installed)" -ge 1; }
all_are_equal() {
	local said
	said=$(in_time "$RAFTFSCTL" --data "${DATA[1]}" verify) || fail "$said"
	grep -qx 'n3: equal' <<<"$said" || fail "$said"
	must trees_are_equal
}

# Node 5 restores the file, and must show the tree that n3 has.
restores() { # BACKUP
	PEERS=n5=${ADDR[5]} node_start 5 --secret "$SECRET" --restore "$1"
	must cmp <(tree_of "${MNT[3]}") <(tree_of "${MNT[5]}")
	must node_stop 5
	must rm -r "${DATA[5]}"
}

encrypted_begin 5 2
note 'The package'
if [ -z "${ARM64_PACKAGE:-}" ]; then
	flock "$BUILD/arm64.lock" "${MAKE:-make}" BUILD="$BUILD" deb ARCH=arm64 \
		>"$CLUSTER_DIR/deb.out" 2>&1 ||
		fail "make deb: $(tail -n 20 "$CLUSTER_DIR/deb.out")"
	ARM64_PACKAGE=$(echo "$BUILD"-arm64/raftfs_*_arm64.deb)
fi
UNPACKED=$CLUSTER_DIR/package
must dpkg-deb --extract "$ARM64_PACKAGE" "$UNPACKED"
check_package "$ARM64_PACKAGE"
emulate raftfs
emulate raftfsctl

note 'n3 is the node for arm64. It joins by a snapshot'
node_launch 1 --secret "$SECRET"
node_launch 2 --secret "$SECRET"
wait_for cluster_is_one || fail "n1 and n2 did not found a cluster"
fill "${MNT[1]}/amd64"
cut_logs 1
invite 1 3
arm64 node_start 3
await_members 1 'n1=voter n2=voter n3=voter'
await_status 3 encrypted yes
has_come_by_snapshot 3

note 'It leads, serves its mount and sends a snapshot'
must arm64 ctl 3 transfer n3
fill "${MNT[3]}/arm64"
must "$RAFTFSCTL" update "${MNT[3]}/arm64/old" -- echo updated # uses the ioctls
must test "$(cat "${MNT[2]}/arm64/old")" = updated
cut_logs 3
arm64 invite 3 4 --learner
node_start 4
wait_for cluster_is_one || fail "n4 does not catch up"
has_come_by_snapshot 4
must test "$(status_of 3 snapshots-sent)" -ge 1
all_are_equal
must ctl 1 member remove n4
node_ends 4 removed

note 'Backups cross both ways'
must arm64 ctl 3 snapshot save "$CLUSTER_DIR/of-arm64"
must ctl 1 snapshot save "$CLUSTER_DIR/of-amd64"
restores "$CLUSTER_DIR/of-arm64"
arm64 restores "$CLUSTER_DIR/of-amd64"

note 'As a marked tie-breaker, it alone has the newest log, and hands over'
must ctl 1 member mark n3
must ctl 1 transfer n1
must node_stop 2
must eval "echo acknowledged >'${MNT[1]}/tie'"
node_kill9 1
node_start 2 --secret "$SECRET"
wait_for leads 2 || fail "n2 does not lead, but '$(leader_by 2)'"
must test "$(cat "${MNT[2]}/tie")" = acknowledged
node_start 1 --secret "$SECRET"
wait_for cluster_is_one || fail "n1 does not return"
all_are_equal
must node_stop 3
