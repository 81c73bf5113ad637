#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# deps_install.sh - packaging/deps.sh leaves no service started or enabled, also if it fails or
# is interrupted, and keeps those of the administrator. It goes on without optional packages.
# The package tools are stand-ins that work in a directory of this test.
set -u
cd "$(dirname "$0")/../.." || exit 1

scratch=$(mktemp -d "${TMPDIR:-/tmp}/raftfs-test.XXXXXX") || exit 1
trap 'rm -rf "$scratch"' EXIT
export DPKG_ROOT=$scratch/root PATH=$scratch:$PATH WANTS=etc/systemd/system/multi-user.target.wants
POLICY=$DPKG_ROOT/usr/sbin/policy-rc.d

stand_in() { { echo '#!/bin/bash' && cat; } >"$scratch/$1" && chmod +x "$scratch/$1"; } # NAME
stand_in id <<<'echo "${USER_ID:-0}"'
stand_in sudo <<<'exit 1'
stand_in dpkg-query <<<'cat "$DPKG_ROOT/status"'
stand_in apt-get <<'END'
[[ " $* " != *" ${UNKNOWN:-none} "* ]] || exit 100
[[ $* == *' install '* && $* != *--download-only* ]] || exit 0
cd "$DPKG_ROOT" || exit
until [ lib/new -nt usr/sbin/policy-rc.d ]; do touch lib/new; done
for link in $WANTS/new.service etc/systemd/user/new.socket etc/rc2.d/S01new; do
	ln -s "$PWD/lib/new" "$link"
done
usr/sbin/policy-rc.d new start
[ $? = 101 ] || touch etc/started
eval "${MEANWHILE:-}"
printf 'installed %s\n' "$@" >>status
END

new_system() {
	rm -rf "$DPKG_ROOT"
	mkdir -p "$DPKG_ROOT"/{"$WANTS",etc/systemd/user,etc/rc2.d,lib,usr/sbin}
	touch "$DPKG_ROOT"/{status,lib/old}
	ln -s "$DPKG_ROOT/lib/old" "$DPKG_ROOT/$WANTS/old.service"
	ln -s ../../lib/old "$DPKG_ROOT/etc/rc2.d/S01old"
}
fail() { printf '%s\n' "line ${BASH_LINENO[-2]}: $*" "$said" && exit 1; }
exits_with() { # CODE ARGUMENT...: deps.sh runs in the process group $GROUP
	said=$(setsid --wait env --default-signal=INT \
		bash -c 'GROUP=$$ exec packaging/deps.sh "$@"' - "${@:2}" 2>&1 </dev/null)
	local rc=$?
	[ "$rc" = "$1" ] || fail "deps.sh ${*:2} exits with $rc"
}
says() { [[ $said == $1* ]] || fail "it does not say '$1'"; } # PATTERN
has_installed() { grep -qx "installed $1" "$DPKG_ROOT/status" || fail "$1 is not installed"; }
leaves() { # NAME...
	local names
	names=$(find "$DPKG_ROOT"/{etc,usr} ! -type d -printf '%f\n' | LC_ALL=C sort | xargs)
	[ "$names" = "$*" ] || fail "it leaves $names"
}

echo 'An installation that also upgrades an enabled service.'
new_system
MEANWHILE='touch lib/old' exits_with 0 run
says 'deps.sh: to be installed: fuse3 procps'
leaves K01new S01old old.service
exits_with 0 run
[ -z "$said" ] || fail 'it installs again'

echo 'The administrator has a policy, and enables a service meanwhile.'
new_system
stand_in root/usr/sbin/policy-rc.d <<<'exit 104'
MEANWHILE='ln -s $PWD/lib/old $WANTS/own.service; env -i usr/sbin/policy-rc.d; echo others: $?' \
	exits_with 0 run
says '*others: 104'
leaves K01new S01old old.service own.service policy-rc.d
grep -qx 'exit 104' "$POLICY" || fail 'the policy is lost'

echo 'That policy is newer than one that was set aside before a power cut.'
new_system
echo old >"$POLICY.before-raftfs" && echo new >"$POLICY"
exits_with 0 run
grep -qx new "$POLICY" || fail 'the new policy is lost'

echo 'A failure, and signals.'
new_system
MEANWHILE='exit 100' exits_with 1 run
leaves K01new S01old old.service
for signal in INT TERM; do
	new_system
	MEANWHILE="kill -$signal -- -\$GROUP" exits_with 130 --optional run
	has_installed fuse3
	leaves K01new S01old old.service
done

echo 'Optional packages.'
new_system
USER_ID=1000 exits_with 1 check --optional run
UNKNOWN=spin exits_with 1 check --optional run
UNKNOWN=fuse3 exits_with 0 check --optional run
has_installed spin
USER_ID=1000 exits_with 0 check --optional run
says '*missing: fuse3 procps*as root: *packaging/deps.sh check run*skipped'
