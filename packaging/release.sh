#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# release.sh - builds the current commit into BUILD/release, and signs the checksums with an
# SSH key (packaging/README.md). If it fails, an earlier BUILD/release stays as it was.
#
# usage: packaging/release.sh BUILD KEY
set -euo pipefail
export LC_ALL=C
umask 022

build=$1 key=$2

fail() {
	echo "release.sh: $*" >&2
	exit 1
}

sign() { ssh-keygen -q -Y sign -n raftfs-release -f "$key" "$1"; } # FILE: writes FILE.sig

[ -n "$key" ] || fail "no key was named. Type: make release KEY=FILE, with a private SSH key"
[ -f "$key" ] || fail "there is no key file $key. To create one: ssh-keygen -t ed25519 -f FILE"
hash git ssh-keygen 2>/dev/null ||
	fail "git or ssh-keygen is missing: install git and openssh-client"
[ -e .git ] || fail "this is not a git clone, and a release is built from a commit"
commit=$(git rev-parse --verify HEAD)
changes=$(git status --porcelain --untracked-files=normal)
[ -z "$changes" ] || fail "the tree has uncommitted changes. Commit or remove them:"$'\n'"$changes"

mkdir -p "$build"
work=$(mktemp -d "$(realpath "$build")/release.XXXXXX")
trap 'rm -rf "$work"' EXIT
touch "$work/probe"
sign "$work/probe" || fail "cannot sign with $key. KEY must be a private SSH key with mode 0600"

cross_arch=arm64
[ "$(dpkg --print-architecture)" != arm64 ] || cross_arch=''

# Downloads keep the caller's environment, because apt may need a proxy.
packaging/deps.sh build deb dist playground $cross_arch

# The clone has no ignored files and no old objects, and the caller's flags do not reach it.
isolated() { env --ignore-environment PATH=/usr/bin:/bin HOME="$work" "$@"; }
isolated git init --quiet "$work/source"
git -C "$work/source" fetch --quiet --depth=1 "$PWD" "$commit"
isolated git -C "$work/source" checkout --quiet "$commit"
make_in_clone() { isolated make --no-print-directory -C "$work/source" "$@"; }
make_in_clone sbom playground
if [ -n "$cross_arch" ]; then
	packaging/sysroot.sh "$cross_arch" "$work/source/build-$cross_arch/sysroot"
	make_in_clone sbom ARCH="$cross_arch"
fi

mkdir "$work/release"
version=$(dpkg-deb --field "$work"/source/build/*.deb Version)
cp "$work/source/build/playground/index.html" "$work/release/raftfs-$version-playground.html"
cp "$work"/source/build*/{*.deb,*.tar.gz,*.spdx.json,deb/*.buildinfo} "$work/release"
(cd "$work/release" && sha256sum raftfs* >SHA256SUMS)
sign "$work/release/SHA256SUMS"
rm -rf "$build/release"
mv "$work/release" "$build"
ls "$build"/release/*
