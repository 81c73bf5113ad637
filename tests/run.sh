#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# run.sh - runs groups of tests and counts what passed and what failed.
#
# usage: [LONG=1] tests/run.sh [--main | --more | --resume] GROUP[/PART]...
#        (check lint sim timed asan tsan cluster posix docker containers systemd fuzz
#        mutants coverage; swarm and kubernetes are parts of containers; ahead only builds)
#
#   --main     runs only some seeds, and of the scripts with daemons those in tests/MAIN
#   --more     runs only the others
#   --resume   does not repeat what has passed with the same sources (runner/record.sh)
#
# A PART is the name of one test, as in systemd/boots, or a directory of tests, as in
# cluster/faults or asan/unit. tests/README.md lists the lines with which a script chooses
# when it runs.
#
# Exit code 0 of a test means passed, 77 skipped (its last line says why), and anything else
# failed. The last line of the output begins with "N passed, N failed".
#
# BUILD is the build directory. $BUILD/test-logs has the output of all tests.
set -u
cd "$(dirname "$0")/.." || exit 1

BUILD=${BUILD:-build}
MAKE=${MAKE:-make}
JOBS=${JOBS:-$(nproc)}
LONG=${LONG:-}
GIVEN_SLOW=${SLOW:-}
LOGS=$BUILD/test-logs
SUITE=''
case ${1:-} in --main | --more | --resume) SUITE=${1#--} && shift ;; esac
export BUILD MAKE LONG STRICT=yes # a compiler's warning is an error
. tests/lib/sh/deadline.sh
. tests/runner/slots.sh
. tests/runner/results.sh
. tests/runner/record.sh
. tests/runner/groups.sh

MACHINE_LACKS=$(tests/runner/examine.sh)
MACHINE=$? ONLY_DEMO=2
PART_ASKED='' queued=0 warning=''
declare -A built=()

is_asked() { # NAME PROGRAM
	[[ -z $PART_ASKED || ${1#*/} == "$PART_ASKED" || $2 == */"$PART_ASKED"/* ]]
}
queue() { # SLOTS NAME COMMAND...: like start, unless another part was asked for
	is_asked "$2" "${*: -1}" || return 0
	queued=$((queued + 1))
	if record_has "$2"; then
		count_pass "$2" 'in an earlier run'
	else
		start "$@"
	fi
}
queue_mounting() { # the same for a test that needs root and FUSE
	if [ "$MACHINE" = 0 ]; then
		queue "$@"
	elif is_asked "$2" "${*: -1}"; then
		queued=$((queued + 1)) warning=$MACHINE_LACKS
		count_skip "$2" 'needs root, /dev/fuse and CAP_SYS_ADMIN'
	fi
}
# A test of a promised time. A long one allows no more than the promise, unless SLOW is given.
queue_alone() { # NAME SCRIPT
	local factor=$SLOW
	[ -z "$LONG" ] || factor=${GIVEN_SLOW:-1}
	queue_mounting "$WHOLE" "$1" env SLOW="$factor" "$2"
}

has_line() { grep -qsE "^# $2\$" "$1"; } # SCRIPT PATTERN
has_daemons() { [[ $1 != tests/@(check|explore|lint)/* ]]; } # SCRIPT
is_main() { # SCRIPT
	local name=${1#tests/}
	! has_daemons "$1" || grep -qE "^[^#].* ${name%.sh}( |\$)" tests/MAIN
}
is_due() { # SCRIPT: it belongs to this run
	case $SUITE in
	main) is_main "$1" ;;
	more) ! is_main "$1" ;;
	esac || return
	if [ -n "$LONG" ]; then
		has_line "$1" 'long( half)?'
	else
		! has_line "$1" long
	fi
}

queue_scripts() { # GROUP DIRECTORY: all scripts below it that need no argument
	local script name
	for script in "$2"/*.sh "$2"/*/*.sh; do
		name=$1/${script##*/} name=${name%.sh}
		is_asked "$name" "$script" && [ -x "$script" ] && is_due "$script" &&
			! has_line "$script" 'usage: .*' || continue
		if has_line "$script" alone; then # The group timed has those of cluster and posix.
			[[ $2 == tests/@(cluster|posix) ]] || queue_alone "$name" "$script"
		elif has_daemons "$script" && ! has_line "$script" 'no mount'; then
			queue_mounting "$SCRIPT" "$name" "$script"
		else
			queue "$SCRIPT" "$name" "$script"
		fi
	done
}

# A build that fails counts as a failed test. What was built once is not built again. The
# last tests of the previous group may still run meanwhile, so that no core is idle.
build() { # NAME MAKE-ARGUMENTS...
	local name=$1
	shift
	[ -z "${built[$*]:-}" ] || return 0
	start $((SLOTS / 2)) "$name" "$MAKE" --no-print-directory -j"$JOBS" "$@"
	await $! && built[$*]=1
}

# bash reads the whole function before it runs, so the file may be edited meanwhile.
main() {
	local asked group
	for asked in "$@"; do
		declare -F "group_${asked%%/*}" >/dev/null ||
			{ echo "run.sh: no group named ${asked%%/*}" >&2; exit 2; }
	done
	mkdir -p "$LOGS" || exit 2
	[ "$SUITE" != resume ] || record_open "$BUILD/long-record"
	trap interrupted INT TERM HUP
	for asked in "$@"; do
		IFS=/ read -r group PART_ASKED <<<"$asked"
		queued=0
		"group_$group"
		[ -z "$PART_ASKED" ] || [ "$queued" -gt 0 ] ||
			count_failure "$asked" 'no test of this part has run'
	done
	drain
	sum_up "$warning"
}
main "$@"; exit
