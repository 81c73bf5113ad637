#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# archive.sh - the archive of `make dist` runs where it is unpacked, and names the sources of
# its libraries. Its installer needs only basic tools, refuses a machine that is too old, and
# can be undone without the archive. `make dist` refuses programs that need too much.
# tests/cluster/releases/old_glibc.sh and tests/systemd/archive.sh run it in clusters.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/packages.sh

cluster_begin 1
unpack_archive "$CLUSTER_DIR/a place"
PREFIX=$CLUSTER_DIR/prefix TOOLS=$CLUSTER_DIR/tools
CONFIG=$PREFIX/etc/raftfs/raftfs.conf

refuses() { # TEXT COMMAND...
	local said
	! said=$("${@:2}" 2>&1) && [[ $said == *"$1"* ]] || fail "${*:2}: not '$1', but: $said"
}
installer() { PATH=$CLUSTER_DIR/fake:$TOOLS "$UNPACKED/install" --prefix "$PREFIX" "$@"; }
fake() { # TOOL LINE: the tool is played by that line
	printf '#!/bin/sh\n%s\n' "$2" | install -D /dev/stdin "$CLUSTER_DIR/fake/$1"
}
uname_of() { echo "[ \$1 = -m ] && echo $(uname -m) || echo $1"; } # KERNEL: a LINE for fake
refuses_with() { # TOOL LINE TEXT
	fake "$1" "$2"
	refuses "$3" installer
	rm "$CLUSTER_DIR/fake/$1"
}
files() { find "$PREFIX" ! -type d -printf '%P\n' | sort | xargs; }

note 'It runs in place, on its own libraries'
RAFTFS=$UNPACKED/bin/raftfs node_start 1
must "$UNPACKED/bin/raftfsctl" --data "${DATA[1]}" set /key value
must test "$(cat "${MNT[1]}/key")" = value
must node_stop 1
! ldd "$UNPACKED"/bin/* | grep -F '=>' | grep -vF "$UNPACKED" |
	grep -vE 'lib(c|m|pthread|ssl|crypto)\.so' || fail "these come from the system"

note 'The static raftfsctl needs no library'
replies 0 "$("$RAFTFSCTL" --version)" chroot "$UNPACKED/bin" /raftfsctl-static --version

note 'The programs are hardened'
must tests/check/hardening.sh "$UNPACKED"/bin/raftfs{,ctl,-volumes}

note 'Licenses and sources'
for library in "$UNPACKED"/lib/raftfs/*; do
	source=$(grep -F " lib/raftfs/${library##*/}" "$UNPACKED/licenses/README") ||
		fail "no source for $library"
	must test -s "$UNPACKED/licenses/${source%% *}.copyright"
done
for file in LGPL-2.1 {glibc,rocksdb,snappy,ncurses,nanopb,uthash,gcc-12}.copyright; do
	must test -s "$UNPACKED/licenses/$file"
done

note 'What the installer refuses'
must mkdir "$TOOLS"
for tool in cmp getconf grep id install ln mkdir mv realpath rm rmdir sed sort sync tail uname; do
	must ln -s "$(type -P "$tool")" "$TOOLS"
done
refuses_with uname "$(uname_of 5.4.0-216-generic)" 'boot Linux 5.10'
refuses_with uname 'echo riscv64' 'the machine is riscv64'
refuses_with getconf 'echo glibc 2.4' 'has glibc 2.4'
: >"$CLUSTER_DIR/fake/libssl.so.3"
LD_LIBRARY_PATH=$CLUSTER_DIR/fake refuses 'OpenSSL 3 is missing' installer
refuses 'bad prefix' installer --prefix relative
refuses 'bad prefix' installer --prefix
refuses 'several archives' installer raftfs-99/install
refuses 'no archive is installed' installer --uninstall
must test ! -e "$PREFIX"

note 'It accepts the kernels of Debian 11, RHEL 9 and Ubuntu 22.04'
for kernel in 5.10.0-32-amd64 5.14.0-427.el9 5.15.0-119-generic; do
	fake uname "$(uname_of "$kernel")"
	must installer
	must installer --uninstall
done
rm "$CLUSTER_DIR/fake/uname"

note 'An upgrade removes what is gone, and renews a configuration that nobody has changed'
cp "$UNPACKED/man/raftfs.7" "$UNPACKED/man/gone.7"
echo '# of the earlier release' >>"$UNPACKED/packaging/raftfs.conf"
must installer
must test -e "$PREFIX/share/man/man7/gone.7"
rm "$UNPACKED/man/gone.7"
cp packaging/raftfs.conf "$UNPACKED/packaging"
refuses_with ln 'exit 1' 'is incomplete'
must test -e "$PREFIX/share/man/man7/gone.7" # the earlier programs might still need it
must installer
must test ! -e "$PREFIX/share/man/man7/gone.7"
must cmp packaging/raftfs.conf "$CONFIG"
must cmp "$UNPACKED/bin/raftfsctl-static" "$PREFIX/bin/raftfsctl-static"
must grep -q "$PREFIX/bin/../lib/raftfs/libfuse3" <(ldd "$PREFIX/bin/raftfs")

note 'An installation that has failed can be undone'
ROOT=$CLUSTER_DIR/root
must install -D /dev/null "$ROOT/usr/local/include"
DESTDIR=$ROOT refuses local/include "$UNPACKED/install"
must test -x "$ROOT/usr/local/bin/raftfs"
rm "$ROOT/usr/local/include"
DESTDIR=$ROOT must "$UNPACKED/install" --uninstall
must test -z "$(find "$ROOT" ! -type d)"

note 'It is undone without the archive'
echo changed >"$CONFIG"
must installer
rm -r "$UNPACKED"
PATH=$TOOLS must "$PREFIX/lib/raftfs/uninstall"
must test "$(files) $(cat "$CONFIG")" = 'etc/raftfs/raftfs.conf changed'

note 'Programs that need too much are not packed'
PLANTED=$CLUSTER_DIR/build/dist/raftfs
must install -D "$BUILD/raftfs" "$PLANTED"
refuses 'which a system may lack' packaging/dist.sh "$CLUSTER_DIR/build" 1
plant() { # [ARCHIVE]: the source comes from stdin
	must clang-22 -x c -c -o "$PLANTED.o" -
	must clang-22 --no-default-config -Wl,--dependency-file,"$PLANTED.inputs" \
		-o "$PLANTED" "$PLANTED.o" "$@"
}
plant <<<'int arc4random(void); int main(void) { return arc4random(); }'
refuses 'raftfs needs GLIBC_2.36' packaging/dist.sh "$CLUSTER_DIR/build" 1
must ar q "$CLUSTER_DIR/libforeign.a" 2>/dev/null
plant "$CLUSTER_DIR/libforeign.a" <<<'int main(void) { return 0; }'
refuses 'libforeign.a, which is in no Debian package' packaging/dist.sh "$CLUSTER_DIR/build" 1
must test "$(ls "$CLUSTER_DIR/build")" = dist
