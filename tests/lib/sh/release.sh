# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced, after cluster.sh - a place in which tests can run `make release`.

commit_all() {
	must git add --all
	must git -c user.name=test -c user.email=test@example.org commit --quiet --message=test
}

# Sets HOME to a new directory with the throw-away key ~/release-key, and enters a new repository
# in which the sources are committed as they are now.
release_begin() {
	grep -q =bookworm /etc/os-release || skip "needs Debian 12, to build the archive"
	cluster_begin 1
	export HOME=$CLUSTER_DIR/home LC_ALL=C
	export -n BUILD
	unset MAKEFLAGS MAKELEVEL SSH_AUTH_SOCK KEY
	umask 022
	must chmod a+x "$CLUSTER_DIR"
	must mkdir -p "$HOME/raftfs"
	must cp -r .git{ignore,attributes} Makefile LICENSE ./*.md base docs fs kv man packaging \
		proto raft tests "$HOME/raftfs"
	must ssh-keygen -q -t ed25519 -N '' -f "$HOME/release-key"
	must cd "$HOME/raftfs"
	must git init --quiet
	commit_all
}
