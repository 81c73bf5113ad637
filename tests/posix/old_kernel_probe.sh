#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# old_kernel_probe.sh - packaging/can_mount.sh succeeds with the mount(8) of Debian 13 under
# Linux 6.1, as in a container on Debian 12. That mount(8) uses the new mount API by default.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/mirror.sh
. tests/lib/sh/guest_files.sh

GUEST_ARCH=amd64 TOOLS=$CACHE/mount-debian13

# The scripts in bin/ run the programs with their own libraries. They appear last.
fetch_tools() (
	local package program libraries=$TOOLS/usr/lib/x86_64-linux-gnu
	rm -rf "$TOOLS" && mkdir -p "$TOOLS/scripts" && cd "$TOOLS" && use_release trixie &&
		guest_apt get install --download-only --no-install-recommends mount || exit
	for package in apt/archives/*.deb; do
		unpack_package "$package" || exit
	done
	for program in mount umount; do
		printf '#!/bin/bash\nexec %q --library-path %q %q "$@"\n' \
			"$libraries/ld-linux-x86-64.so.2" "$libraries" "$TOOLS/usr/bin/$program" \
			>"scripts/$program"
	done
	rm -r apt && chmod +x scripts/* && mv scripts bin
)

tests/lib/sh/emulate.sh linux-6.1 || exit
[ -d "$TOOLS/bin" ] || fetch_tools || fail "cannot get mount(8) of Debian 13"
"$TOOLS/bin/mount" --version | grep -q fd-based-mount || fail "mount(8) lacks the new mount API"
PATH=/usr/sbin:/usr/bin:/sbin:/bin tests/lib/sh/emulate.sh linux-6.1 \
	env PATH="$TOOLS/bin:/usr/bin" timeout --signal KILL "$DEADLINE" packaging/can_mount.sh ||
	fail "can_mount.sh has failed or hangs: exit code $?"
