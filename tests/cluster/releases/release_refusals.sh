#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# release_refusals.sh - `make release` refuses a key that cannot sign and a tree that differs from
# its commit, before it builds. A build that fails leaves the earlier release as it was.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/release.sh

release_begin
must install -D /dev/null build/release/earlier
printf '#!/bin/sh\n[ "$*" != "build dist" ] || { echo the build began; exit 1; }\n' \
	>packaging/deps.sh
commit_all

fails_with() { # TEXT [VARIABLE=VALUE]
	mentions 2 "$1" in_time make release KEY="$HOME/release-key" "${@:2}"
	replies 0 $'build/release\nbuild/release/earlier' find build -mindepth 1
}

fails_with 'the build began'
fails_with 'no key was named' KEY=
fails_with 'there is no key file nothing' KEY=nothing
fails_with 'cannot sign with LICENSE' KEY=LICENSE
must cp "$HOME/release-key.pub" "$HOME/only.pub"
fails_with 'cannot sign with' KEY="$HOME/only.pub"
fails_with 'leave VERSION out' VERSION=9
fails_with 'leave ARCH out' ARCH=arm64
fails_with 'needs Debian 12' OS_RELEASE=/dev/null

echo >>README.md
fails_with 'uncommitted changes*README.md'
must git add README.md
fails_with 'uncommitted changes*README.md'
commit_all
must git config status.showUntrackedFiles no
touch base/new.c
fails_with 'uncommitted changes*base/new.c'
must mv .git "$HOME"
fails_with 'not a git clone'
