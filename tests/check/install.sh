#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# install.sh - `make install` gives files that fit together and keeps a changed
# configuration, and `make uninstall` removes all but that and the data. The
# package names the libraries that the build needs. tests/systemd/service.sh
# runs what is installed.
set -u
cd "$(dirname "$0")/../.." || exit 1

scratch=$(mktemp -d "${TMPDIR:-/tmp}/raftfs-test.XXXXXX") || exit 1
trap 'rm -rf "$scratch"' EXIT
root="$scratch/a root"
config=$root/etc/raftfs/raftfs.conf
rc=0

expect() { # FOUND EXPECTED
	[ "$1" = "$2" ] || { echo "line ${BASH_LINENO[0]}: '$1', not '$2'" && rc=1; }
}
run_make() { "${MAKE:-make}" --silent --old-file=all BUILD="${BUILD:-build}" "$@" || exit 1; }
files() { find "$root" -type f -printf '%P\n' | sort | xargs; }
offered() { # WORD...: prints the completions of the last one
	COMP_WORDS=("$@") COMP_CWORD=$(($# - 1))
	"_$1" "$1" "${COMP_WORDS[-1]}" "${COMP_WORDS[-2]}"
	echo "${COMPREPLY[*]}"
}

run_make install DESTDIR="$root" PREFIX=/usr/local
PATH=$root/usr/local/bin:$PATH
expect "$(grep -rIl '@[A-Z]*@' "$root")" ''
expect "$(grep ^ExecStart= "$root/usr/local/lib/systemd/system/raftfs@.service")" \
	'ExecStart=/usr/local/bin/raftfs -f --config /etc/raftfs/%i.conf'

# The examples in the file are right.
sed -i -E '/^#(peers|secret|join)/! s/^#([a-z])/\1/' "$config"
expect "$(raftfs --data /none --check-config "$config" 2>&1 | sed 's/, mount at .*//')" \
	"$config: ok: node n1, data in /none"

. "$root/usr/local/share/bash-completion/completions/raftfsctl"
expect "$(offered raftfs --c)" '--check-config --config'
expect "$(offered raftfs --reads s)" strict
expect "$(offered raftfsctl --data /d tra)" 'transfer trace'
expect "$(offered raftfsctl --data tra)" ''
expect "$(offered raftfsctl /mnt member re)" 'remove replace'
expect "$(offered raftfsctl status -)" --json

echo changed >"$config"
install -D /dev/null "$root/var/lib/raftfs/identity"
run_make install DESTDIR="$root" PREFIX=/usr/local
run_make uninstall DESTDIR="$root" PREFIX=/usr/local
expect "$(files) $(cat "$config")" 'etc/raftfs/raftfs.conf var/lib/raftfs/identity changed'

rm -r "$root"
run_make install DESTDIR="$root" PREFIX=/opt/r
expect "$(ls "$root")" opt
run_make uninstall DESTDIR="$root" PREFIX=/opt/r
expect "$(files)" ''

libraries() { grep -oE '[a-z0-9]+-dev' | grep -vx libc6-dev | sort | xargs; }
expect "$(libraries <packaging/debian/control)" \
	"$(sed -n '/\[build\]=/,/\[run\]=/p' packaging/deps.sh | libraries)"
exit "$rc"
