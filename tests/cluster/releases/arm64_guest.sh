#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# arm64_guest.sh - the archive of `make dist ARCH=arm64` installs under an arm64 kernel with pages
# of 16 KiB. Its nodes replicate files, lose no write when one of them fails, and keep the
# promises that depend on the size of a page or on the numbers of system calls.
#
# The machine is emulated and has one processor, so its memory ordering is not tested.
# ONLY=posix/locks runs one script, which need not be in the list.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

SCRIPTS=(
	cluster/faults/cutoff posix/{semantics,atomic,last_byte,sqlite}
	cluster/coherence/{read_methods,appends} cluster/takeover/takeover
)
PROGRAMS=(posix/{semantics,read_methods,appends})
. tests/lib/sh/guest_scripts.sh

cross_build() {
	local build=${BUILD#"$TOP"/}
	"${MAKE:-make}" BUILD="$build" dist ARCH=arm64 &&
		"${MAKE:-make}" BUILD="$build-arm64" RAFTFS_SYSROOT="$build-arm64/sysroot/root" \
			"${PROGRAMS[@]/#/$build-arm64/tests/}"
}

if [ "${1:-}" != in-guest ]; then
	tests/lib/sh/emulate.sh arm64-16k || exit
	said=$({ flock 9 && cross_build; } 2>&1 9>"$BUILD/arm64.lock") ||
		fail "the build: $(tail -n 20 <<<"$said")"
	BUILD=$BUILD-arm64 RAFTFS_BUILD=/usr/local/bin
	enter_guest arm64-16k tests/cluster/releases/arm64_guest.sh
fi

replies 0 aarch64 uname -m
replies 0 16384 getconf PAGESIZE
must tar xf "$BUILD"/raftfs-*-linux-arm64.tar.gz -C "$TMPDIR"
must "$TMPDIR"/raftfs-*/install
# Some tests run a copy of the daemon, which has no libraries beside it.
export LD_LIBRARY_PATH=/usr/local/lib/raftfs
scripts_pass
