# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced - runs commands on a machine and checks them. The caller defines
# "on NAME COMMAND", which runs a line of shell there and prints all its output.

succeeds() { on "$@" >/dev/null; }
type_on() { # NAME COMMAND: it must succeed; sets SAID to its output
	echo "$1# $2"
	SAID=$(on "$@") || fail "$1: $2: $SAID"
}
gives() { # NAME COMMAND PATTERN: its output must match
	SAID=$(on "$1" "$2")
	# shellcheck disable=SC2053 # it is a pattern
	[[ $SAID == $3 ]] || fail "$1: $2: '$SAID', not '$3'"
}
eventually() { wait_for succeeds "$@" || fail "$1: never: $2: $(on "$@")"; }
