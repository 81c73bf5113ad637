#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# install.sh - `make install` gives files that fit together, with a manual for each
# command, and keeps a changed configuration. `make uninstall` removes all but that
# and the data. The package names the libraries that the build needs.
# tests/systemd/service.sh runs what is installed.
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
files() { find "$root" ! -type d -printf '%P\n' | sort | xargs; }
offered() { # WORD...: prints the completions of the last one
	COMP_WORDS=("$@") COMP_CWORD=$(($# - 1))
	"_$1" "$1" "${COMP_WORDS[-1]}" "${COMP_WORDS[-2]}"
	echo "${COMPREPLY[*]}"
}

# Only the command line chooses the architecture of the package.
expect "$(ARCH=riscv run_make --dry-run deb | grep -c 'deb.sh .*riscv')" 0
expect "$(run_make --dry-run deb ARCH=arm64 | grep -c 'deb.sh .*arm64')" 1

run_make install DESTDIR="$root" PREFIX=/usr/local
PATH=$root/usr/local/bin:$PATH
expect "$(grep -rIl '@[A-Z]*@' "$root")" ''
expect "$(grep ^ExecStart= "$root/usr/local/lib/systemd/system/raftfs@.service")" \
	'ExecStart=/usr/local/bin/raftfs -f --config /etc/raftfs/%i.conf'
# Quadlet does not look below /usr/local.
expect "$(grep -h ^After= "$root"/etc/containers/systemd/{container,kube}.d/raftfs.conf | xargs)" \
	'After=raftfs-containers.target After=raftfs-containers.target'

# With -f, a command line that is accepted starts nothing.
for operands in 'none /mnt:0' '--bogus /mnt:1' 'none --bogus:1' 'none /mnt --bogus:1'; do
	# shellcheck disable=SC2086 # they are words
	"$root/usr/sbin/mount.raftfs" ${operands%:*} -f 2>/dev/null
	expect "${operands%:*}:$?" "$operands"
done

# The examples in the file are right.
sed -i -E '/^#(peers|secret|join)/! s/^#([a-z])/\1/' "$config"
expect "$(raftfs --data /none --check-config "$config" 2>&1 | sed 's/, kept mount at .*//')" \
	"$config: ok: node n1, data in /none"

# `man raftfsctl-COMMAND` finds a page that describes the command, and each manual of
# raftfs that another one refers to is there.
manuals=$root/usr/local/share/man
commands=$(raftfsctl --help | grep -oP '^  \K[a-z]+' | sort -u)
expect "$(grep -cxE 'status|recover' <<<"$commands")" 2
for command in $commands; do
	grep -qsE "^\.(It |Nm raftfsctl )?Cm $command( |$)" "$manuals/man8/raftfsctl-$command.8" ||
		expect "no manual" "raftfsctl-$command(8)"
done
while read -r _ name section; do
	[ -e "$manuals/man$section/$name.$section" ] || expect "no manual" "$name($section)"
done < <(grep -ohE 'Xr [a-z.]*raftfs[a-z.-]* [0-9]' man/* | sort -u)

. "$root/usr/local/share/bash-completion/completions/raftfsctl"
expect "$(offered raftfs --c)" '--check-config --config'
expect "$(offered raftfs --reads s)" strict
expect "$(offered raftfsctl --data /d tra)" 'trace transfer'
expect "$(offered raftfsctl --data tra)" ''
expect "$(offered raftfsctl /mnt member re)" 'remove replace'
expect "$(offered raftfsctl tag '')" 'list remove'
expect "$(offered raftfsctl status -)" --json
expect "$(offered raftfsctl ls -)" -0
expect "$(offered raftfsctl set --if)" '--if-absent --if-version'
expect "$(offered raftfsctl get -)" --default
expect "$(offered raftfsctl mkdir -)" -p
expect "$(offered raftfsctl run -)" '--as-pid-1 --cooldown --grace --wait'
expect "$(offered raftfsctl reloads -)" '--forget --json --nodes --wait'
expect "$(offered raftfsctl run lock -- mktem)" mktemp
expect "$(offered raftfsctl run lock -- ls -)" ''
expect "$(offered raftfsctl snapshot '')" 'save verify ls extract'
expect "$(offered raftfsctl snapshot save -)" '--local --stdout'
expect "$(offered raftfsctl snapshot verify -)" --json
expect "$(offered raftfsctl snapshot ls file -)" -0
expect "$(offered raftfsctl snapshot extract -)" ''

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
