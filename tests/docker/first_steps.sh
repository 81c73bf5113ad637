#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# first_steps.sh - the Docker commands of README.md work as they are written, ROUNDS (20) times
# in a row, and so does docs/tutorial.md. They are typed without pauses, in a copy of the
# sources that Git has checked out as it does on Windows.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/docker/engine.sh
. tests/lib/sh/compose.sh

version=''

type_command() { # COMMAND
	local command=${1/compose exec /compose exec -T }
	command=${command/yaml exec /yaml exec -T } # there is no terminal
	command=${command/@VERSION/@$version}
	if [[ $command == 'cd '* ]]; then
		HOST_DIRECTORY+=/${command#cd }
		return
	fi
	ON_LIMIT=$WORK_DEADLINE type_on n1 "${command/docker compose/$COMPOSE}"
	[[ $command != *' history '* ]] || version=$(awk 'NR == 2 { print $1 }' <<<"$SAID")
}

# An indented line right after a command is the output that it must have.
type_page() { # FILE
	local line checked=0
	HOST_DIRECTORY=$CLONE
	while read -r -u 3 line; do
		if [[ $line == '$ '* ]]; then
			type_command "${line#$ }"
		elif [ -n "$line" ]; then
			must test "$SAID" = "$line"
			checked=$((checked + 1))
		fi
	done 3< <(sed -n '/^    \$ /,/^$/p' "$1")
	must test "$checked" -ge 2
}

shell_lines() { sed -n '/<rect/,/raftfsctl top on/p' "$1"; } # PICTURE

LONG=1 compose_find
COMPOSE=${COMPOSES[-1]}
[ "$COMPOSE" != docker-compose ] || skip "needs Docker Compose 2"
engine_begin "$@"
CLONE=$SANDBOX/clone
must git -c core.autocrlf=true checkout-index --all --prefix="$CLONE/"
docker rmi --force --no-prune raftfs >/dev/null 2>&1

for ((round = 1; round <= ${ROUNDS:-20}; round++)); do
	note "the README, round $round"
	type_page README.md
	type_command 'docker compose down --volumes'
done

note "the README's picture is of the commands that its script records"
type_command 'docker compose up --wait'
type_on n1 "COMPOSE='$COMPOSE' ../packaging/demo_picture.py >$SANDBOX/demo.svg"
must diff <(shell_lines "$SANDBOX/demo.svg") <(shell_lines docs/demo.svg)
type_command 'docker compose down --volumes'

note 'the tutorial'
type_page docs/tutorial.md
gives n1 'docker ps --all --quiet; docker volume ls --quiet' ''
engine_end
