#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# secret.sh - the nodes of docker/compose.yaml find the secret wherever a release has let
# users put it, with each version of Compose. Without one, they generate and keep their own.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/hosts.sh
. tests/lib/sh/images.sh
. tests/lib/sh/compose.sh
compose_find
hosts_begin "$@"

compose() { echo "${NAMED:+RAFTFS_SECRET=$NAMED} $COMPOSE --file $PROJECT/compose.yaml $*"; }
has_quorum() { on n1 "$(compose exec -T n2 raftfsctl status)" | grep -qx 'quorum: yes'; }

# Sets USED to the secret with which the cluster has run.
run_cluster() { # [RAFTFS_SECRET]
	local NAMED=${1:-}
	note "$COMPOSE, RAFTFS_SECRET=$NAMED"
	type_on n1 "$(compose up --detach --no-build)"
	must wait_for has_quorum
	USED=$(on n1 "$(compose exec -T n3 cat /run/secrets/raftfs) 2>/dev/null") ||
		fail "n3 has no secret"
	type_on n1 "$(compose down --timeout 1)"
}
uses() { # FILE [RAFTFS_SECRET]
	must "$RAFTFSCTL" secret >"$PROJECT/$1"
	run_cluster "${@:2}"
	must test "$USED" = "$(<"$PROJECT/$1")"
}

host_boot n1
host_start_docker n1
image_of_raftfs "$SANDBOX/raftfs.tar" raftfs:latest flock install
type_on n1 'docker load --input $SANDBOX/raftfs.tar'
PROJECT=$SANDBOX/docker
for COMPOSE in "${COMPOSES[@]}"; do
	must install -D -t "$PROJECT" docker/compose.yaml
	run_cluster
	generated=$USED
	must test "$(ls "$PROJECT")" = compose.yaml
	must test "$generated" != "$(<docker/compose.yaml)"

	uses secret
	uses secret secret
	uses my.key my.key
	uses my.key ./my.key
	uses ../outside ../outside
	uses ../outside "$SANDBOX/outside"

	# Release 0.5.0 made such a directory if the named file did not exist.
	must rm "$PROJECT/secret"
	must mkdir "$PROJECT/secret"
	uses secret/secret ./secret

	run_cluster
	must test "$USED" = "$generated"
	type_on n1 "$(compose down --volumes)"
	rm -r "$PROJECT"
done
