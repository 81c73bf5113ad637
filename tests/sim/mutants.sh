#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# mutants.sh - every bug of tests/PITFALLS.md is caught when it is put back.
#
# usage: mutants.sh [BUG...]	all patches of a bug, or one: mutants.sh 5 50b
#
# The test of each line in mutants/TABLE must pass without the bug. It must then
# fail in a copy of the tree that has the patch. The script prints one line for
# each, and exits with 1 if a bug was not caught. KEEP=1 keeps the copies.
# The simulator begins at the seed FROM, or else at one that chance chooses.
set -u
cd "$(dirname "$0")/../.." || exit 1
LONG='' . tests/lib/sh/deadline.sh # some mutants hang
MAKE=${MAKE:-make}
JOBS=${JOBS:-$(nproc)}
FROM=${FROM:-$((SRANDOM % 1000000000))}
[[ $FROM =~ ^(0|[1-9][0-9]*)$ ]] || { echo "FROM must be a number"; exit 2; }

work=$(mktemp -d "${TMPDIR:-/tmp}/raftfs-mutants.XXXXXX") || exit 1
[ -n "${KEEP:-}" ] || trap 'rm -rf "$work"' EXIT
rc=0
declare -A passes # what is known to pass without a bug

# --- What catches -------------------------------------------------------------
# Each kind of test has three functions:
#   target_KIND  prints the make targets that the test needs.
#   short_KIND   prints arguments with which the test ends soon without the bug.
#   catch_KIND   runs the test in the root of a tree, for at most $limit seconds.
#                The simulator instead limits the processor time of each seed.
#                If it finds a bug, it fails and describes the bug in $evidence.
#                It returns 77 if the machine cannot run the test.

target_explore() { echo tests/explore/explore; }
short_explore() { echo "$* STATES=100000"; }
catch_explore() { # BOUNDS...
	local out code
	out=$(timeout "$limit" build/tests/explore/explore QUIET=1 "$@" 2>&1)
	code=$?
	evidence=$(sed -n 's/^\([0-9]* states in [0-9.]* s\).*/\1;/p
		/^broken: /p' <<<"$out" | paste -s -d ' ')
	return "$code"
}

target_scenario() { echo tests/scenarios/scenario; }
short_scenario() { echo "$*"; }
catch_scenario() { # NAME
	local out code
	out=$(timeout "$limit" build/tests/scenarios/scenario \
		"tests/scenarios/$1.txt" 2>&1)
	code=$?
	evidence=$(tail -n 3 <<<"$out" | tr -s ' \t\n' ' ')
	return "$code"
}

target_unit() { echo "tests/unit/${1%%:*}"; }
short_unit() { echo "$*"; }
catch_unit() { # FILE:TEST: this very test fails, or is the one that never ended
	local out code
	out=$(timeout "$limit" "build/tests/unit/${1%%:*}" 2>&1)
	code=$?
	evidence=$(grep -m 1 -E "(FAILED|ERROR)  *] ${1#*:}$" <<<"$out")
	[ -z "$evidence" ] || return 1
	[ "$code" != 0 ] || return 0
	evidence=$(grep -F "[ RUN " <<<"$out" | tail -n 1)
	if ! grep -qE "(FAILED|ERROR)  *]" <<<"$out" && [[ $evidence == *" ${1#*:}" ]]; then
		evidence="exit code $code: $evidence"
		return 1
	fi
	evidence="another test: $(grep -m 1 -E "(FAILED|ERROR)  *]" <<<"$out")"
	return 0
}

target_sim() { echo tests/sim/sim; }
short_sim() { echo "$1 1"; }
# A failure counts only if the same seed passes without the bug. Running out of
# processor time does not count: the simulator itself ends a run that makes no progress.
catch_sim() { # FEATURES BUDGET: one of so many seeds
	local out code seed from=$FROM end=$((FROM + $2))
	local options=(--feature "$1" --workers "$JOBS" --until-failure)
	while ((from < end)); do
		out=$(build/tests/sim/sim "${options[@]}" --from "$from" \
			--count $((end - from)) 2>&1)
		code=$?
		[ "$code" != 0 ] || break
		evidence=$(grep -a '^seed [0-9]* failed' <<<"$out" | sort -k 2n | head -n 1)
		read -r _ seed _ <<<"$evidence"
		if [ "$code" != 1 ] || [ -z "$seed" ]; then
			echo "the simulator does not run: $out"
			exit 2
		fi
		if [ . -ef "$work/clean" ]; then
			return 1
		elif [[ $evidence == *'it takes too long' ]]; then
			echo "not counted: $evidence"
		elif "$work/clean/build/tests/sim/sim" --feature "$1" --from "$seed" --count 1 \
			>/dev/null 2>&1; then
			evidence="after $((seed - FROM + 1)) seeds, $evidence"
			return 1
		else
			echo "FAILS WITHOUT THE BUG, too: make sim SEED=$seed FEATURE=$1"
			rc=1
		fi
		from=$((seed + 1))
	done
	evidence="$2 seeds from $FROM on"
}

target_story() { printf '%s\n' raftfs raftfsctl; }
short_story() { echo "$1 strict"; }
# A story does not decide the timing, so its bug gets three plays to show.
catch_story() { # NAME [strict]: the finding that the story names, or with strict any failure
	local out code file=tests/posix/checker/stories/$1.txt finding
	finding=$(sed -n 's/^# finding: //p' "$file")
	for _ in 1 2 3; do
		out=$(STORY=$(grep -v '^#' "$file" | paste -s -d ';') COUNT=1 \
			RAFTFS=$PWD/build/raftfs RAFTFSCTL=$PWD/build/raftfsctl \
			env -u SHRINK -u SLOW timeout "$limit" tests/posix/checker.sh 2>&1)
		code=$?
		evidence=$(grep -m 1 -E "^FAILED [0-9]+ times: ($finding) " <<<"$out")
		[ -z "$evidence" ] || return 1
		evidence="exit code $code: $(tail -n 1 <<<"$out")"
		[ -z "${2:-}" ] || return "$code"
	done
}

# --- The trees ------------------------------------------------------------------

build() { # TREE TARGET...
	local tree=$1
	shift
	"$MAKE" --no-print-directory -C "$tree" BUILD=build -j"$JOBS" \
		"${@/#/build/}" >"$work/log" 2>&1 && return
	echo "does not build:"
	tail -n 20 "$work/log"
	return 1
}

# Build all tests in an unpatched tree, so that its copies rebuild only what a
# patch changes.
prepare() {
	local targets
	mkdir "$work/clean"
	cp -a Makefile base raft kv fs packaging proto tests "$work/clean/" || exit 1
	targets=$(for line in "${lines[@]}"; do
		read -r _ kind arguments <<<"$line"
		# shellcheck disable=SC2086 # arguments are words
		"target_$kind" $arguments
	done | sort -u)
	# shellcheck disable=SC2086 # targets are words
	build "$work/clean" $targets || exit 1
}

catch_in() { # TREE KIND ARGUMENTS...
	local code
	cd "$work/$1" || exit 1
	evidence=
	"catch_$2" "${@:3}"
	code=$?
	cd "$OLDPWD" || exit 1
	return "$code"
}

judge() { # BUG KIND ARGUMENTS...
	local bug=$1 kind=$2 patch what start=$SECONDS deadline=$DEADLINE
	shift 2
	patch=$PWD/tests/sim/mutants/$(printf %02d "${bug%[a-z]}")${bug#"${bug%[a-z]}"}.patch
	what="$bug: $kind $*"
	limit=$WORK_DEADLINE
	# shellcheck disable=SC2046 # arguments are words
	[ -n "${passes["$kind $*"]:-}" ] || catch_in clean "$kind" $("short_$kind" "$@")
	case $? in
	0) ;;
	77)
		echo "skipped: $what: $evidence"
		return 0
		;;
	*)
		echo "$what: FAILS WITHOUT THE BUG; $evidence"
		return 1
		;;
	esac
	passes["$kind $*"]=yes
	rm -rf "$work/mutant"
	cp -a "$work/clean" "$work/mutant" || exit 1
	# shellcheck disable=SC2046 # targets are words
	if ! patch --directory="$work/mutant" --strip=1 --quiet <"$patch" ||
		! build "$work/mutant" $("target_$kind" "$@"); then
		echo "$what: NO SUCH MUTANT"
		return 1
	fi
	# With its bug, a test may well wait in vain.
	case $kind in scenario | unit) limit=$DEADLINE deadline=$((DEADLINE / 6 + 1)) ;; esac
	if DEADLINE=$deadline catch_in mutant "$kind" "$@"; then
		echo "$what: NOT CAUGHT; $evidence"
		return 1
	fi
	echo "$what: caught ($((SECONDS - start)) s): ${evidence:-no end}"
}

mapfile -t lines < <(
	sed 's/  *: .*//' tests/sim/mutants/TABLE |
		grep -E '^[0-9]+[a-z]? +[a-z]+ +[^ ]' | grep -v ' watched ' |
		while read -r bug rest; do
		[ $# -eq 0 ] || [[ " $* " == *" ${bug%[a-z]} "* ]] ||
			[[ " $* " == *" $bug "* ]] || continue
		echo "$bug $rest"
	done
)
[ "${#lines[@]}" -gt 0 ] || { echo "no such bug"; exit 2; }
echo "FROM=$FROM"
prepare
for line in "${lines[@]}"; do
	# shellcheck disable=SC2086 # the line is words
	judge $line || rc=1
done
exit "$rc"
