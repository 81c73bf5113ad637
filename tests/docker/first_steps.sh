#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# first_steps.sh - the Docker commands of README.md work as they are written, and so does
# docs/tutorial.md. The README's first start and its web server work ROUNDS (20) times in a row.
# The commands are typed without pauses, in a copy of the sources that Git has checked out as it
# does on Windows. The image busybox has the BusyBox of this machine.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/docker/engine.sh
. tests/lib/sh/compose.sh
. tests/lib/sh/images.sh

SERVICE='Add your service, and lose the leader'
version=''

has_reloaded() { eventually n1 "[ \$(grep -cx reloading $SANDBOX/n1.watch.log) -ge $1 ]"; } # TIMES

type_command() { # COMMAND
	local command=${1/compose exec /compose exec -T } # there is no terminal
	command=${command/@VERSION/@$version}
	command=${command/sudo /}
	command=${command/docker compose/$COMPOSE}
	case $command in
	*' watch '*) # in a second terminal
		host_spawn n1 watch bash -c "$command"
		has_reloaded 1
		return
		;;
	curl*) eventually n1 "$COMPOSE exec -T web netstat -ltn | grep ':80 '" ;;
	esac
	ON_LIMIT=$WORK_DEADLINE type_on n1 "set -o pipefail; $command"
	[[ $command != *' history '* ]] ||
		version=$(awk '/current/ { print v } { v = $1 }' <<<"$SAID")
}

# An indented line right after a command is the output that it must have.
type_text() { # TEXT OUTPUTS: it must show at least that many
	local line checked=0
	while read -r -u 3 line; do
		if [[ $line == '$ '* ]]; then
			type_command "${line#$ }"
		elif [ -n "$line" ]; then
			must test "$SAID" = "$line"
			checked=$((checked + 1))
		fi
	done 3< <(sed -n '/^    \$ /,/^$/p' <<<"$1")
	must test "$checked" -ge "$2"
}
section() { sed -n "/^## $1/,/^## /p" README.md; } # HEADING

# The README leaves all nodes up.
end_the_readme() {
	eventually n1 'grep -x "still here" /mnt/raftfs-nodes/n1/www/index.html'
	type_command 'docker compose down --volumes'
	type_command 'rm compose.override.yaml'
}

shell_lines() { sed -n '/<rect/,/raftfsctl top on/p' "$1"; } # PICTURE

compose_find_2
engine_begin "$@"
CLONE=$SANDBOX/clone
must git -c core.autocrlf=true checkout-index --all --prefix="$CLONE/"
docker rmi --force --no-prune raftfs >/dev/null 2>&1
image_of_tools "$SANDBOX/busybox.tar" busybox:latest
must docker load --input "$SANDBOX/busybox.tar"
export HOST_DIRECTORY=$CLONE

note 'a web server in at most six commands, from a clone without an image'
must test "$(section "$SERVICE" | sed '/ curl /q' | grep -c '^    \$ ')" -le 6
type_text "$(section "$SERVICE")" 1
end_the_readme

note 'the whole README'
must docker rmi --no-prune raftfs
type_text "$(<README.md)" 2
gives n1 'cat /mnt/raftfs-nodes/n2/greeting' hello
end_the_readme

for ((round = 2; round <= ${ROUNDS:-20}; round++)); do
	note "the README, round $round"
	type_text "$(section 'Try it in Docker' && section "$SERVICE")" 2
	end_the_readme
done

note "the README's picture is of the commands that its script records"
type_command 'docker compose -f docker/compose.yaml up --wait'
type_on n1 "COMPOSE='$COMPOSE' packaging/demo_picture.py >$SANDBOX/demo.svg"
must diff <(shell_lines "$SANDBOX/demo.svg") <(shell_lines docs/demo.svg)
type_command 'docker compose -f docker/compose.yaml down --volumes'

note 'the tutorial'
type_text "$(<docs/tutorial.md)" 11
has_reloaded 2
gives n1 'docker ps --all --quiet; docker volume ls --quiet; ls -A /mnt' ''
engine_end
