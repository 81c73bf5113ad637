#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# help.sh - the help of raftfsctl fits 80 columns, and each command has its own,
# which explains its options and has examples that it accepts. No daemon is needed.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh

cluster_begin 1
help=$(ctl 1 help) || fail "help"
[ "$help" = "$(ctl 1 --help)" ] || fail "help differs from --help"
grep -E '.{81}' <<<"$help" && fail "these lines are too long"
[[ $(ctl 1 version) = 'raftfsctl '[0-9]* ]] || fail "version"
[ "$(ctl 1 version)" = "$(ctl 1 --version)" ] || fail "version differs from --version"

mentions 0 'Example*raftfs --data' "$RAFTFS" --help
{ echo "$help" && "$RAFTFS" --help; } | grep -iP '(?<!never.)found' && fail 'say "create"'

commands=$(grep -oP '^  \K[a-z]+' <<<"$help")
[ "$(wc -l <<<"$commands")" -ge 28 ] || fail "few commands: $commands"
for command in $commands; do
	own=$(ctl 1 help "$command") || fail "help $command"
	[ "$own" = "$(ctl 1 "$command" --help)" ] || fail "$command --help"
	grep -qE "^  $command " <<<"$own" || fail "help $command: $own"
	case $command:${own%%$'\n'*} in
	init:*--* | join:*--* | run:*--* | register:*--* | update:*--* | recover:*--socket*)
		fail "the help of $command offers an option that it refuses"
		;;
	esac
	for option in $(sed 1d <<<"$own" | grep -oP '\[\K-[-\w]+'); do
		ctl 1 "$command" "$option" 2>&1 </dev/null | grep 'no such option' &&
			fail "$command lacks $option"
	done
	grep -E '.{81}' <<<"$own" && fail "these lines are too long"
	for option in $(sed '1d; /^$/q' <<<"$own" | grep -oP '[[ ]\K--?\w[-\w]*'); do
		grep -qzP "\n    $option( \S+)?\s{2,}\w+:? \w" <<<"$own" ||
			fail "$command does not explain $option"
	done
	examples=$(sed -n '/^Example/,/^$/s/^    raftfsctl //p' <<<"$own")
	[[ $examples == "$command"* ]] || fail "$command has no example"
	# These would act on this machine. The others stop at the missing daemon.
	[[ $command =~ ^(init|join|run|register|update|secret|top)$ ]] && continue
	while read -r example; do
		example=${example//\/var\/backups/$CLUSTER_DIR}
		eval "ctl 1 $example" 2>&1 </dev/null | grep 'see raftfsctl --help' &&
			fail "the example is refused: $example"
	done <<<"$examples"
done
exit 0
