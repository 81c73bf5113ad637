#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# ready.sh voter|learner - the readiness probe of the node of this machine. An upgrade or a
# drain takes the next voter when this one is ready, so it must vote and have caught up.
# The reason for a failure appears in the events of the pod.
set -u
status=$(raftfsctl status) || exit 1

expect() { # PATTERN REASON
	grep -qE "$1" <<<"$status" && return
	echo "$2"
	exit 1
}
expect '^quorum: yes' "$(grep '^quorum: ' <<<"$status")"
expect '^diverged: no' 'the node has diverged'
expect '^repair: none' 'the node is being repaired'
expect '^behind-ms: [0-9]{1,3}$' 'the node is a second or more behind its leader'
expect '^session: [1-9]' 'the node has no session yet'
[ "$1" = learner ] ||
	expect '^member: [^ ]+ [^ ]+ voter( .*)? self( |$)' 'the node is not a voter'
