#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# reproducible.sh - a release can be made, verified and reproduced with the commands of
# docs/install.md. The second build has another user, directory, date, umask, locale and time
# zone. The SBOM lists what the release contains, and verification notices forgeries.
#
# It compiles raftfs four times. release_refusals.sh tests when `make release` does not build.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/typing.sh
. tests/lib/sh/release.sh

DOCUMENTS=("$TOP/docs/install.md")
release_begin
COMMIT=$(git rev-parse HEAD)
RELEASE=$HOME/release OTHER="$HOME/another place"

type_here() { bash -ec "$(commands_of "$1")"; } # HEADING
as_stranger() { # COMMANDS
	setpriv --reuid 65534 --regid 65534 --clear-groups env --ignore-environment \
		PATH="$PATH" HOME="$HOME" LOCPATH="$HOME" LC_ALL=et_EE.UTF-8 TZ=XYZ-14 \
		NO_FAKE_STAT=1 faketime -f +400d bash -ec "umask 077; cd ~/link; $1"
}
sbom() { jq --raw-output "$@" "$RELEASE"/*.spdx.json; }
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
replies 0 '*.spdx.json: OK*.tar.gz: OK*.deb: OK' as_stranger "LC_ALL=C; ${STEPS##*$'\n'}"

note 'The SBOM has the commit and all files'
replies 0 "built from commit $COMMIT" related SPDXRef-DOCUMENT DESCRIBES .sourceInfo
must diff <(related SPDXRef-DOCUMENT DESCRIBES "$SHA256 + .packageFileName") \
	<(grep -E '\.(deb|gz)$' "$RELEASE/SHA256SUMS" | sort)
must dpkg-deb --extract "$RELEASE"/*.deb "$HOME/deb"
must mkdir "$HOME/tar.gz"
must tar xf "$RELEASE"/*.tar.gz -C "$HOME/tar.gz"
for kind in deb tar.gz; do
	must diff \
		<(related "$(id_of ".$kind")" CONTAINS "select(.fileName) | $SHA256 + .fileName") \
		<(cd "$HOME/$kind" && find . -type f -exec sha256sum {} + | sort)
done
replies 0 true sbom '[., .packages[], .files[] | .SPDXID] |
	length == (unique | length) and all(test("^SPDXRef-[A-Za-z0-9.-]+$"))'

note 'It has all libraries, and the .buildinfo file has their versions'
must diff <(related "$(id_of .tar.gz)" CONTAINS "$SOURCE") \
	<(sed '1,/^SOURCE VERSION/d' "$HOME"/tar.gz/*/licenses/README | cut -d ' ' -f 1,2 | sort -u)
replies 0 $'libc6-dev\nlibgcc-12-dev\nlibnanopb-dev' \
	related "$(id_of ./usr/bin/raftfs)" STATIC_LINK .name
mentions 0 librocksdb-dev related "$(id_of 64/bin/raftfs)" STATIC_LINK .name
replies 0 libfuse3-3 related "$(id_of /libfuse3.so.3)" EXPANDED_FROM_ARCHIVE .name
while read -r library; do
	must grep -qF " $library" "$RELEASE"/*.buildinfo
done < <(sbom '.packages[] | select(.name != "raftfs") | "\(.name) (= \(.versionInfo))"')

note 'The release is verified, and forgeries are not'
replies 0 'Good "raftfs-release" signature*OK*OK*OK*OK' type_here 'Verify a release'
must cd "$RELEASE"
must truncate --size +1 ./*.deb
mentions 1 '.deb: FAILED' type_here 'Verify a release'
sha256sum raftfs* >SHA256SUMS
mentions 255 'Could not verify signature' type_here 'Verify a release'
must ssh-keygen -q -t ed25519 -N '' -f "$HOME/forger"
must ssh-keygen -q -Y sign -n raftfs-release -f "$HOME/forger" <SHA256SUMS >SHA256SUMS.sig
mentions 255 'Could not verify signature' type_here 'Verify a release'
