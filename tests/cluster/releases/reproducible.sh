#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# reproducible.sh - a release can be made, verified and reproduced with the commands of
# packaging/README.md. The second build has another user, directory, date, umask, locale and time
# zone. The SBOM lists what the release contains, and verification notices forgeries.
#
# It compiles raftfs eight times. release_refusals.sh tests when `make release` does not build.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/typing.sh
. tests/lib/sh/release.sh

DOCUMENTS=("$TOP/packaging/README.md")
release_begin
COMMIT=$(git rev-parse HEAD)
RELEASE=$HOME/release OTHER="$HOME/another place"
ARCHS=(amd64 arm64)
[ "$(uname -m)" = x86_64 ] || ARCHS=(arm64)

type_here() { bash -ec "$(commands_of "$1")"; } # HEADING
as_stranger() { # COMMANDS
	setpriv --reuid 65534 --regid 65534 --clear-groups env --ignore-environment \
		PATH="$PATH" HOME="$HOME" LOCPATH="$HOME" LC_ALL=et_EE.UTF-8 TZ=XYZ-14 \
		NO_FAKE_STAT=1 faketime -f +400d bash -ec "umask 077; cd ~/link; $1"
}
sbom() { jq --raw-output "$@" "$RELEASE"/*"$arch.spdx.json"; }
related() { # ID RELATIONSHIP FILTER: applies the filter to each element that is so related
	# shellcheck disable=SC2016 # variables of jq
	sbom --arg id "$1" --arg type "$2" 'INDEX(.packages[], .files[]; .SPDXID) as $all |
		.relationships[] | select(.spdxElementId == $id and .relationshipType == $type) |
		$all[.relatedSpdxElement] | '"$3" | sort -u
}
id_of() { # the end of a file's name
	sbom ".packages[], .files[] |
		select(.packageFileName // .fileName // \"\" | endswith(\"$1\")).SPDXID"
}
SHA256='(.checksums[] | select(.algorithm == "SHA256").checksumValue) + "  "'
SOURCE='.sourceInfo // empty | sub(".*: "; "")'

note 'Two builds'
# Estonian sorts z before t. New directories inherit the setgid bit.
must localedef --inputfile et_EE --charmap UTF-8 "$HOME/et_EE.UTF-8"
must install -d -m 2700 "$OTHER"
(umask 077 && git clone --quiet --no-hardlinks . "$OTHER") || fail 'git clone'
# At the date of the second build, apt would take the lists of packages for expired.
[ "${ARCHS[0]}" = arm64 ] || must packaging/sysroot.sh arm64 "$OTHER/build-arm64/sysroot"
must chown -R 65534:65534 "$OTHER"
must ln -s "$OTHER" "$HOME/link"
replies 0 'z t +1400' as_stranger '{ printf "t\nz\n" | sort; date +%z; } | xargs'
must test "$(as_stranger 'date +%Y')" -gt "$(date +%Y)"
STEPS=$(commands_of 'Reproduce a release')
as_stranger "$(head -n -1 <<<"${STEPS/COMMIT/$COMMIT}")" &>"$HOME/second.out" &
SECOND=$!
# Neither an ignored file nor the caller's flags may get into the release.
echo notes.md >>.git/info/exclude
echo private >docs/notes.md
CFLAGS=-O0 DEB_BUILD_OPTIONS=nostrip SOURCE_DATE_EPOCH=1 type_here 'Make a release' \
	&>"$HOME/first.out"
rc=$?
wait "$SECOND" || fail "the second build: $(tail -n 20 "$HOME/second.out")"
[ "$rc" = 0 ] || fail "make release: $(tail -n 20 "$HOME/first.out")"
replies 0 release ls build
must cp -r build/release "$RELEASE"

note 'They are equal'
must test -s "$RELEASE"/raftfs-*-playground.html
must diff <(grep -v '\.buildinfo$' "$RELEASE/SHA256SUMS") <(as_stranger "${STEPS##*$'\n'}")

has_the_commit_and_all_files() {
	local kind
	replies 0 "built from commit $COMMIT" related SPDXRef-DOCUMENT DESCRIBES .sourceInfo
	must diff <(related SPDXRef-DOCUMENT DESCRIBES "$SHA256 + .packageFileName") \
		<(grep -E "$arch\.(deb|tar\.gz)\$" "$RELEASE/SHA256SUMS" | sort)
	for kind in deb tar.gz; do
		must diff <(related "$(id_of ".$kind")" CONTAINS \
			"select(.fileName) | $SHA256 + .fileName") \
			<(cd "$kind" && find . -type f -exec sha256sum {} + | sort)
	done
	replies 0 true sbom '[., .packages[], .files[] | .SPDXID] |
		length == (unique | length) and all(test("^SPDXRef-[A-Za-z0-9.-]+$"))'
}
has_all_libraries() {
	local name
	must diff <(related "$(id_of .tar.gz)" CONTAINS "$SOURCE") \
		<(sed '1,/^SOURCE VERSION/d' tar.gz/*/licenses/README | cut -d ' ' -f 1,2 | sort -u)
	replies 0 $'libc6-dev\nlibgcc-12-dev\nlibnanopb-dev' \
		related "$(id_of ./usr/bin/raftfs)" STATIC_LINK .name
	for name in ./usr/bin/raftfsctl-static 64/bin/raftfsctl-static; do
		mentions 0 'libc6-dev*libjansson-dev*libncurses-dev*libutf8proc-dev*libxxhash-dev' \
			related "$(id_of "$name")" STATIC_LINK .name
	done
	mentions 0 "/librocksdb-dev@*arch=$arch" \
		related "$(id_of 64/bin/raftfs)" STATIC_LINK '.externalRefs[].referenceLocator'
	replies 0 libfuse3-3 related "$(id_of /libfuse3.so.3)" EXPANDED_FROM_ARCHIVE .name
}
machines_of() { readelf --file-header "$@" | sed -n 's/^ *Machine:.* //p' | sort -u; } # FILE...

declare -A MACHINE=([amd64]=X86-64 [arm64]=AArch64)
for arch in "${ARCHS[@]}"; do
	note "The files for $arch, and their SBOM"
	must mkdir -p "$HOME/$arch/tar.gz"
	must cd "$HOME/$arch"
	must dpkg-deb --extract "$RELEASE"/*"$arch.deb" deb
	must tar xf "$RELEASE"/*"$arch.tar.gz" -C tar.gz
	replies 0 "${MACHINE[$arch]}" \
		machines_of deb/usr/bin/raftfs{,ctl,ctl-static} tar.gz/*/{bin,lib/raftfs}/*
	mentions 0 'is for Debian GNU/Linux 12 (bookworm).' \
		dpkg-deb --field "$RELEASE"/*"$arch.deb" Description
	has_the_commit_and_all_files
	has_all_libraries
done

note 'The .buildinfo file of this machine has the versions of the libraries'
arch=${ARCHS[0]}
while read -r library; do
	must grep -qF " $library" "$RELEASE"/*"$arch.buildinfo"
done < <(sbom '.packages[] | select(.name != "raftfs") | "\(.name) (= \(.versionInfo))"')

note 'The release is verified, and forgeries are not'
replies 0 'Good "raftfs-release" signature*OK*OK*OK*OK' type_here 'Verify a release'
must cd "$RELEASE"
must diff <(printf '%s: OK\n' raftfs*) <(type_here 'Verify a release' | tail -n +2)
must rm ./*.tar.gz # A user downloads only some of the files.
mentions 0 '.deb: OK' type_here 'Verify a release'
must truncate --size +1 ./*.deb
mentions 1 '.deb: FAILED' type_here 'Verify a release'
sha256sum raftfs* >SHA256SUMS
mentions 255 'Could not verify signature' type_here 'Verify a release'
must ssh-keygen -q -t ed25519 -N '' -f "$HOME/forger"
must ssh-keygen -q -Y sign -n raftfs-release -f "$HOME/forger" <SHA256SUMS >SHA256SUMS.sig
mentions 255 'Could not verify signature' type_here 'Verify a release'
