# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced, after cluster.sh - builds what users install, once for all tests of a run.
#
#   build_package         $BUILD/raftfs_*.deb
#   build_archive         $BUILD/raftfs-*.tar.gz
#   build_static          $BUILD/raftfsctl-static
#   unpack_archive DIR    builds it, unpacks it there, and sets $UNPACKED to its top

build_once() { # PATTERN COMMAND...: unless the file is newer than its sources
	local old sources=(Makefile base fs kv man packaging proto raft)
	(
		flock 9
		old=$(compgen -G "$BUILD/$1") && [ -z "$(find "${sources[@]}" -newer "$old")" ] &&
			exit
		"${@:2}" >"$CLUSTER_DIR/make.out" 2>&1 ||
			fail "${*:2}: $(tail -n 20 "$CLUSTER_DIR/make.out")"
	) 9>"$BUILD/packages.lock" || exit 1
}
build_package() { build_once 'raftfs_*.deb' unshare --net "${MAKE:-make}" BUILD="$BUILD" deb; }
# The dependencies of the objects are recorded under the relative name of the build directory.
build_archive() {
	grep -q =bookworm /etc/os-release || skip "needs Debian 12, to build the archive"
	build_once 'raftfs-*.tar.gz' "${MAKE:-make}" BUILD="${BUILD#"$TOP"/}" dist
}
build_static() {
	local said
	said=$(flock "$BUILD/packages.lock" "${MAKE:-make}" BUILD="${BUILD#"$TOP"/}" static 2>&1) ||
		fail "make static: $(tail -n 20 <<<"$said")"
}
# shellcheck disable=SC2034 # for the callers
unpack_archive() { # DIRECTORY
	build_archive
	must mkdir -p "$1"
	must tar xf "$BUILD"/raftfs-*.tar.gz -C "$1"
	UNPACKED=$(echo "$1"/raftfs-*)
}
