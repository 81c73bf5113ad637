#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# old_glibc.sh - the programs of the archive run on a system that has no library but glibc 2.34
# and OpenSSL 3.0, in one encrypted cluster with those of the package. Open files and locks
# survive a crash, an upgrade and, with a holder, a stop.
#
# n1 has the package. n2 and n3 have the archive, and n3 keeps its mount. In their mount
# namespaces, libraries from conda-forge cover those of this machine. So the old ones are also
# used when a daemon executes itself again.
set -u
cd "$(dirname "$0")/../../.." || exit 1
CLUSTER_NET=netns
. tests/lib/sh/mirror.sh
. tests/lib/sh/cluster.sh
. tests/lib/sh/encrypted.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/puppet.sh
. tests/lib/sh/holder.sh
. tests/lib/sh/packages.sh

[ "$(uname -m)" = x86_64 ] || skip "needs amd64"
CONDA=$CACHE/glibc-2.34
GLIBC=$CONDA/x86_64-conda-linux-gnu/sysroot/lib64

is_fetched() { [ -e "$GLIBC/libc.so.6" ] && [ -e "$CONDA/lib/libssl.so.3" ]; }
fetch_libraries() {
	! is_fetched || return 0
	command -v micromamba >/dev/null || skip "needs micromamba, to install glibc 2.34"
	mkdir -p "$CACHE"
	(
		flock 9
		is_fetched || conda_create "$CONDA" sysroot_linux-64=2.34 openssl=3.0
	) 9>"$CONDA.lock"
	is_fetched || fail "micromamba has not installed glibc 2.34"
}

# Only the mounts below $SHARED reach the namespace of this script.
make_old_system() {
	local program
	SHARED=$CLUSTER_DIR/shared OLD=$CLUSTER_DIR/old
	must mkdir -p "$SHARED" "$OLD/lib"
	cluster_state "mount $SHARED"
	must mount -t tmpfs --make-shared shared "$SHARED"
	MNT[2]=$SHARED/n2 MNT[3]=$SHARED/n3
	must mkdir "${MNT[2]}" "${MNT[3]}"
	must cp -L "$GLIBC"/*.so.* "$CONDA"/lib/lib{ssl,crypto}.so.3 "$OLD/lib"
	install /dev/stdin "$OLD/run" <<-END
		#!/bin/sh
		exec unshare --mount --propagation unchanged sh -c \\
			'mount --bind "$OLD/lib" /usr/lib/x86_64-linux-gnu && exec "\$@"' sh "\$@"
	END
	for program in raftfs raftfsctl; do
		printf '#!/bin/sh\nexec "%s" "%s" "$@"\n' "$OLD/run" "$PREFIX/bin/$program" |
			install /dev/stdin "$OLD/$program"
	done
}
old() { RAFTFS=$OLD/raftfs RAFTFSCTL=$OLD/raftfsctl "$@"; } # FUNCTION...

has_old_glibc() { # PID
	local range
	range=$(awk '$6 ~ /libc\.so\.6$/ { print $1; exit }' "/proc/$1/maps")
	must cmp "/proc/$1/map_files/$range" "$GLIBC/libc.so.6"
}
is_current() { # N: the daemon has the files that are installed now
	must daemon_runs "$1" "$PREFIX/bin/raftfs"
	must grep -q " $PREFIX/lib/raftfs/libfuse3.so.3\$" "/proc/$(daemon_of "$1")/maps"
	has_old_glibc "$(daemon_of "$1")"
}
goes_on() { # N WORD: its puppet still has its file and its lock
	does "p$1" write "$2"
	must test "$(tail -n 1 "${MNT[1]}/file$1")" = "$2"
	! flock --nonblock "${MNT[1]}/file$1" true || fail "n$1 has lost its lock: $2"
}

enter_mount_namespace "$0"
encrypted_begin 3 2
fetch_libraries
unpack_archive "$CLUSTER_DIR/archive"
build_package
must dpkg-deb --extract "$BUILD"/raftfs_*.deb "$CLUSTER_DIR/package"
RAFTFS=$CLUSTER_DIR/package/usr/bin/raftfs RAFTFSCTL=$CLUSTER_DIR/package/usr/bin/raftfsctl
PREFIX=$CLUSTER_DIR/prefix
cluster_state "processes $PREFIX/"
must "$UNPACKED/install" --prefix "$PREFIX"
make_old_system
HOLDER_TIMEOUT=$DEADLINE
holder_begin
NODE_OPTIONS+=' --supervise'

note 'The system is old'
must grep -q 'version 2\.34\.$' <("$OLD/run" "$OLD/lib/libc.so.6")
fails_with 'error while loading shared libraries' "$OLD/run" "$RAFTFS" --version

note 'What the daemon adds for the C++ runtime works there'
must clang++-22 --no-default-config -o "$CLUSTER_DIR/runtime" -static-lib{stdc++,gcc} \
	"$BUILD/dist/packaging/old_glibc.o" -x c++ - <<-'END'
	#include <random>
	#include <stdexcept>
	int main() {
		std::random_device random("arc4random");
		try { std::stoi("none"); } catch (std::invalid_argument &) {
			return random() == random() && random() == random();
		}
		return 1;
	}
END
must "$OLD/run" "$CLUSTER_DIR/runtime"

note 'n1 and n2 found the cluster, and n3 joins'
node_launch 1 --secret "$SECRET"
old node_launch 2 --secret "$SECRET"
wait_for cluster_is_one || fail "n1 and n2 did not found a cluster"
must cp -a docs "${MNT[2]}"
old invite 2 3
old kept_start 3
await_members 1 'n1=voter n2=voter n3=voter'
await_status 3 encrypted yes
has_old_glibc "$(holder_of 3)"

for n in 2 3; do
	note "n$n leads, crashes and is upgraded"
	puppet "p$n" "$n" "file$n"
	does "p$n" try flock ex
	must old ctl "$n" transfer "n$n"
	daemon_kill9 "$n"
	daemon_returns "$n"
	is_current "$n"
	goes_on "$n" crashed
	must "$UNPACKED/install" --prefix "$PREFIX"
	! daemon_runs "$n" "$PREFIX/bin/raftfs" || fail "the program was not replaced"
	must old ctl "$n" upgrade
	is_current "$n"
	goes_on "$n" upgraded
done
puppets_end

note 'The holder, whose program and libraries were replaced, keeps the mount through a stop'
container_begin 3
must node_stop 3
old kept_start 3
container_works 3

note 'The volume plugin'
"$OLD/run" "$PREFIX/bin/raftfs-volumes" --socket "$CLUSTER_DIR/plugin" \
	--state "$CLUSTER_DIR/volumes" "${MNT[2]}" &
cluster_state "pid $! $CLUSTER_DIR"
must wait_for curl --silent --fail --unix-socket "$CLUSTER_DIR/plugin" --data '{"Name":"v"}' \
	http://plugin/VolumeDriver.Create
must test -d "${MNT[1]}/volumes/v"
must kill $!

note 'Backups cross both ways, and the replicas are equal'
must old ctl 2 snapshot save "$CLUSTER_DIR/of-archive"
must ctl 1 snapshot save "$CLUSTER_DIR/of-package"
must "$RAFTFSCTL" snapshot verify "$CLUSTER_DIR/of-archive"
must "$OLD/raftfsctl" snapshot verify "$CLUSTER_DIR/of-package"
must in_time "$OLD/raftfsctl" --data "${DATA[2]}" verify
must trees_are_equal
container_end 3
kept_umount 3
