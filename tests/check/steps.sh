#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# steps.sh - on a terminal, `make demo`, `make test` and `make install` show one line for each
# step, and the whole output after a failure or with V=1. A prompt of sudo and Ctrl-C work.
# The real Makefile builds a tree of three small sources, and steps.py has the cases.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/deadline.sh

scratch=$(mktemp -d "${TMPDIR:-/tmp}/raftfs-test.XXXXXX") || exit 1
trap 'rm -rf "$scratch"' EXIT
cp -r --parents Makefile man packaging fs/control/ioctl.h tests/{tests.mk,lib/links.sh} \
	tests/check/steps.py "$scratch" || exit 1
cd "$scratch" || exit 1
mkdir -p base kv proto raft/{core,node} fs/{daemon,server,mount,status,cli,volumes,tree} \
	tests/runner bin
for source in daemon/raftfs cli/raftfsctl volumes/raftfs_volumes; do
	echo 'int main(void) { return 0; }' >"fs/$source.c"
done
echo '/* tests.mk needs a source */' >tests/none_test.c
echo 'programs: ;' >>tests/tests.mk
unset STRICT MAKEFLAGS MAKELEVEL BUILD LONG V

stand_in() { { echo '#!/bin/bash' && cat; } >"$1" && chmod +x "$1"; } # PATH
stand_in packaging/demo.sh <<<'[ $# = 1 ] || echo the demo'
stand_in tests/runner/examine.sh <<<true
stand_in tests/run.sh <<<'eval "$TESTS_DO"'
stand_in bin/id <<<'echo 1000'
# All packages are installed, except for $MISSING.
stand_in bin/dpkg-query <<'END'
grep -oE '[a-z0-9+.-]+' packaging/deps.sh | grep -vx "${MISSING:-}" | sed 's/^/installed /'
END
stand_in bin/apt-get <<<'seq -f "apt says %g" 100; eval "${APT_DOES:-}"'
# It asks for a password each time, and waits longer than a line of progress stays unchanged.
stand_in bin/sudo <<'END'
[ "$1" != -n ] || exit 1
printf 'password: ' >/dev/tty
sleep 1.2
printf '? ' >/dev/tty
read -r word </dev/tty && [ "$word" = secret ] && exec "$@"
END
mkdir -p root/usr/sbin
PATH=$scratch/bin:$PATH TMPDIR=$scratch DPKG_ROOT=$scratch/root python3 tests/check/steps.py
