#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# newer_libfuse.sh - the programs of this build keep the promises of POSIX, takeovers and holders
# with the libfuse of Debian 13 and of Debian testing. Nothing is installed: in a mount namespace,
# that libfuse and the C library that it needs cover those of this machine. Debian testing
# changes, so the packages are downloaded each time. RELEASES=testing takes only that one.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/mirror.sh
. tests/lib/sh/guest_files.sh

SCRIPTS=(tests/posix/semantics.sh tests/cluster/takeover/takeover.sh
	tests/cluster/holder/{stop,hard_stop}.sh)

fetch_libraries() ( # RELEASE DIRECTORY
	local package
	mkdir "$2" && cd "$2" && use_release "$1" &&
		guest_apt get install --download-only --no-install-recommends 'libfuse3-[0-9]+$' ||
		exit
	for package in apt/archives/*.deb; do
		unpack_package "$package" || exit
	done
)

# The number in the library's name has changed, but it still has the old versions of its symbols.
passes_with() { # DIRECTORY
	local new=$1$LIBRARIES library
	library=$(find "$new" -type f -name 'libfuse3.so.*' -printf %f)
	note "$library"
	must ln -sf "$library" "$new/${LINKED##*/}"
	# shellcheck disable=SC2016 # the inner shell expands them
	CLUSTER_STATE='' LONG='' unshare --mount --propagation private bash -ec '
		. tests/lib/sh/cluster.sh && drop_inherited_mounts
		mount -t overlay -o "ro,lowerdir=$1:$2" libraries "$2"
		must cmp "$1/$3" "$4"
		for script in "${@:5}"; do must "$script"; done
	' - "$new" "$LIBRARIES" "$library" "$LINKED" "${SCRIPTS[@]}"
}

cluster_begin 1
grep -qs '^VERSION_CODENAME=bookworm$' /etc/os-release || skip "needs Debian 12"
GUEST_ARCH=$(dpkg --print-architecture)
LINKED=$(ldd "$RAFTFS" | awk '/libfuse3/ { print $3 }')
LIBRARIES=$(realpath "${LINKED%/*}")
for release in ${RELEASES:-trixie testing}; do
	fetch_libraries "$release" "$CLUSTER_DIR/$release" ||
		skip "the package mirror of this machine does not give Debian $release"
	passes_with "$CLUSTER_DIR/$release" || fail "with the libfuse of Debian $release"
done
