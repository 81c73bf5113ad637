# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# shellcheck disable=SC2034 # for hosts.sh and typing.sh
# sourced, after hosts.sh - types the commands of documents that use Docker Compose.
#
#   compose_find            before hosts_begin: sets COMPOSES to the commands that exist
#   compose_find_2          the same, but sets COMPOSE to version 2
#   compose_type HEADING    types that section, with $COMPOSE in the place of `docker compose`
#
# With LONG, micromamba installs version 2 from conda-forge if the machine lacks it.
. tests/lib/sh/mirror.sh
. tests/lib/sh/typing.sh

DOCUMENTS=(docs/docker.md docker/README.md)
COMPOSE_2=$CACHE/compose

compose_install() {
	[ -x "$COMPOSE_2/bin/docker-compose" ] || conda_create "$COMPOSE_2" docker-compose=2
}

compose_find() {
	COMPOSES=()
	[ "$(id -u)" = 0 ] || skip "needs root, to start an engine"
	[ ! -x /usr/bin/docker-compose ] || COMPOSES+=(docker-compose)
	if DOCKER_CONFIG=/nonexistent docker compose version >/dev/null 2>&1; then
		COMPOSES+=('docker compose')
	elif [ -n "${LONG:-}" ] && command -v micromamba >/dev/null; then
		[ -e /run/sandbox.groups ] ||
			(mkdir -p "${COMPOSE_2%/*}" && exec 9>"$COMPOSE_2.lock" && flock 9 &&
				compose_install) || fail "micromamba has not installed Compose"
		COMPOSES+=("$COMPOSE_2/bin/docker-compose")
	fi
	[ "${#COMPOSES[@]}" -gt 0 ] || skip "needs Docker Compose"
	COMPOSE=${COMPOSES[0]}
}

compose_find_2() {
	LONG=1 compose_find
	COMPOSE=${COMPOSES[-1]}
	[ "$COMPOSE" != docker-compose ] || skip "needs Docker Compose 2"
}

# Each line has a shell of its own, so `cd` sets $HOST_DIRECTORY, for all hosts. There is no
# terminal, and `exec` must be told so.
compose_type_lines() { # LINES
	local directory
	directory=$(sed -n 's/^[a-z0-9]*# cd //p' <<<"$1")
	[ -z "$directory" ] || HOST_DIRECTORY=$CLONE/$directory
	type_lines "$(sed "/# cd /d; s/compose exec /&-T /; s|docker compose|$COMPOSE|" <<<"$1")"
}
compose_type() { note "$1" && compose_type_lines "$(commands_of "$1")"; }
