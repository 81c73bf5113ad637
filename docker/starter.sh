#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# starter.sh - repeats the failed starts of containers with the label raftfs.start.
#
# An engine starts all its containers at once, refuses those whose volume is not there yet,
# and never tries again. A container that was stopped has no error, and is left alone.
set -u

api() { # PATH [OPTION...]
	path=$1
	shift
	curl --silent --fail --unix-socket /run/docker.sock "$@" "http://docker/containers/$path"
}

# A container whose very first start has failed is still "created".
not_running() {
	api json --get --data-urlencode \
		'filters={"label":["raftfs.start"],"status":["created","exited"]}' |
		jq --raw-output '.[].Id'
}

name_if_failed() { # ID
	api "$1/json" | jq --raw-output 'select(.State.Error != "" and
		(.HostConfig.RestartPolicy.Name | . == "always" or . == "unless-stopped")) | .Name'
}

trap exit TERM
while :; do
	for id in $(not_running); do
		name=$(name_if_failed "$id")
		[ -z "$name" ] || ! api "$id/start" --request POST || echo "started ${name#/}"
	done
	sleep 3 &
	wait
done
