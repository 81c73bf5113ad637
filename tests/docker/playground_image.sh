#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# playground_image.sh - the Docker commands of docs/learn-raft.md build a playground whose
# stories work, from sources that Git has checked out as it does on Windows.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/docker/engine.sh

# The other tests need not download the linker and the C library for WebAssembly, so
# this one has its own repository.
REPOSITORY=$CACHE/playground-repository
further_packages() {
	sed -n "s/^\t\[playground\]='\(.*\)'$/\1/p" packaging/deps.sh
}

command -v chromium >/dev/null || skip "needs chromium"
engine_begin "$@"
HOST_DIRECTORY=$SANDBOX/clone
must git -c core.autocrlf=true checkout-index --all --prefix="$HOST_DIRECTORY/"
while read -r -u 3 command; do
	ON_LIMIT=$WORK_DEADLINE type_on n1 "$command"
done 3< <(sed -n 's/^    \$ \(docker .*\)/\1/p' docs/learn-raft.md)
must docker rmi --no-prune raftfs-playground
engine_end

page=$HOST_DIRECTORY/playground.html
note "$(sha256sum "$page")"
for name in bugs_do_harm_only_when_switched_on guide_is_part_of_the_page; do
	ONLY=$name must at_length python3 -B tests/cluster/playground/playground.py "$page"
done
