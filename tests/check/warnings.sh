#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# warnings.sh - a compiler's warning does not stop the targets for users. It stops the
# tests, also after `make` has built the object, and they compile nothing else again.
# The real Makefile builds a tree of four small sources.
set -u
cd "$(dirname "$0")/../.." || exit 1

scratch=$(mktemp -d "${TMPDIR:-/tmp}/raftfs-test.XXXXXX") || exit 1
trap 'rm -rf "$scratch"' EXIT
cp -r --parents Makefile man packaging fs/control/ioctl.h tests/{run.sh,tests.mk,lib/links.sh} \
	tests/runner tests/lib/{deadline.h,sh/deadline.sh,sh/reap.sh} "$scratch" || exit 1
cd "$scratch" || exit 1
mkdir -p base kv proto raft/node fs/{daemon,server,mount,status,cli,volumes,tree} tests/lint
for source in daemon/raftfs cli/raftfsctl volumes/raftfs_volumes; do
	echo 'int main(void) { return 0; }' >"fs/$source.c"
done
echo '/* links.sh needs a source */' >tests/none.c
echo 'exit 0' >packaging/deps.sh
echo 'exit 0' >packaging/demo.sh
unset STRICT MAKEFLAGS BUILD LONG

plant() { echo "int planted(void); int planted(void) { $1 }" >base/planted.c; }
fail() { printf '%s\n' "$*" "$said" && exit 1; }
makes() { said=$(LC_ALL=C "${MAKE:-make}" --no-print-directory "$@" 2>&1); }
warns() { # ARGUMENT...
	touch base/planted.c
	makes "$@" || fail "make $* stops"
	[[ $said == *'warning: unused variable'* && $said != *error* ]] ||
		fail "make $* does not warn"
}
stops() { # COMMAND...
	! "$@" || fail "$* goes on"
	[[ $said == *'error: unused variable'* ]] || fail "$* fails for another reason"
	[[ $said != *'CC fs/'* ]] || fail "$* compiles too much"
}
runs() { said=$(LC_ALL=C tests/run.sh "$@" 2>&1); }

plant 'int unused; return 0;'
warns
warns demo
warns install DESTDIR="$scratch/root"
for goal in dist deb; do
	makes --dry-run --what-if=base/planted.c "$goal" all
	[[ $said == *planted.c\ -Wno-error* ]] || fail "make $goal would stop"
done
makes && [[ $said != *CC* ]] || fail "make builds again"

stops makes check
stops makes lint
stops makes cluster
stops runs systemd # it builds only what `make` does
warns

plant 'return 0;'
makes STRICT=yes || fail "the mended source does not build"
makes STRICT=yes && [[ $said != *CC* ]] || fail "the mended source is built again"

plant 'return undeclared;'
! makes && [[ $said == *'error: '*undeclared* ]] || fail "an error does not stop make"
