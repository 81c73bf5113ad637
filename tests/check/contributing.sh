#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# contributing.sh - the commands in CONTRIBUTING.md work.
#
# Some cannot run here, because they need root, install packages, rewrite the sources, build the
# simulator or run whole test suites. Their make targets and scripts must exist.
set -u
cd "$(dirname "$0")/../.." || exit 1
export BUILD=${BUILD:-build}
TARGETS=$(make help) || exit 1

works() { # COMMAND
	local target
	case $1 in
	'sudo make '* | 'make deps' | 'make check' | 'make fmt' | 'make lint' | 'make sim '*)
		target=${1#*make }
		grep "^${target%% *} " <<<"$TARGETS"
		;;
	'sudo '*) test -x "${1#sudo }" ;;
	*) bash -c "${1//build\//$BUILD/}" ;;
	esac
}

mapfile -t commands < <(sed -n 's/ *# .*//; s/^    //p' CONTRIBUTING.md)
[ "${#commands[@]}" -gt 0 ] || { echo 'FAILED: CONTRIBUTING.md has no commands'; exit 1; }
for command in "${commands[@]}"; do
	echo "$command"
	if ! output=$(works "$command" 2>&1); then
		tail -n 20 <<<"$output"
		echo "FAILED: $command"
		exit 1
	fi
done
