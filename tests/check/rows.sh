#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# rows.sh - each bug of tests/PITFALLS.md has a test in tests/sim/mutants/TABLE, or
# the reason why it has none, and the document names one of these tests. Each test in
# TABLE exists and is run with the others, and each scenario and each story is listed
# under the bug that it is named after. (tests/sim/mutants.sh checks that the tests fail
# when the bugs are put back.)
set -u
cd "$(dirname "$0")/../.." || exit 1

pitfalls=tests/PITFALLS.md
table=tests/sim/mutants/TABLE
stories=tests/posix/checker/stories
units=$("${MAKE:-make}" --no-print-directory -s unit-list)

named() { # DOCUMENT: print NUMBER KIND TEST for each of its bugs
	awk '/^- \*\*[0-9]+\*\* / { split($0, part, /\*\*/); number = part[2]; print number }
		/^  Test: .*,$/ { start = $0; getline; $0 = start $0 }
		/^  Test: / { print number, $0 }' "$1" |
		sed -E 's|  Test: `tests/scenarios/(.*)\.txt`|scenario \1|
			s|  Test: `tests/posix/checker/stories/(.*)\.txt`|story \1|
			s|  Test: simulator, feature `(.*)`|sim \1|
			s|  Test: `tests/unit/(.*)\.c`, *`(.*)`|unit \1:\2|'
}

listed() { # TABLE: print the same for each test in it, and the numbers alone
	sed -nE 's/^([0-9]+)[a-z]? +(watched )?([a-z]+ .*) : .*/\1 \3/p
		s/^([0-9]+)[a-z]? +[a-z].*/\1/p' "$1" | sed -E 's/^([0-9]+ sim [^ ]+) .*/\1/'
}

test_exists() { # BUG KIND ARGUMENTS...: print what is wrong
	local bug=$1 kind=$2 file name
	shift 2
	case $kind in
	scenario)
		[ -s "tests/scenarios/$1.txt" ] || echo "bug $bug: no scenario $1"
		[[ $1 =~ ^0*${bug%[a-z]}- ]] || echo "bug $bug: $1 is named after another"
		;;
	story)
		grep -qs '^# finding: .' "$stories/$1.txt" ||
			echo "bug $bug: no story $1 that names its finding"
		[[ $1 == "${bug%[a-z]}"-* ]] || echo "bug $bug: $1 is named after another"
		;;
	unit)
		file=${1%%:*} name=${1#*:}
		grep -Pqsz "\n[A-Z_]+\(\s*${name}[,)]" "tests/unit/$file.c" ||
			echo "bug $bug: no unit test $1"
		grep -qw "tests/unit/$file" <<<"$units" || echo "bug $bug: $file is not run"
		;;
	explore)
		[[ $* =~ ^[A-Z_]+=[0-9]+(\ [A-Z_]+=[0-9]+)*$ ]] ||
			echo "bug $bug: no bounds: $*"
		;;
	sim)
		for name in ${1//,/ }; do
			grep -qF "{\"$name\", FEATURE_" tests/sim/run_features.c ||
				echo "bug $bug: no feature $name"
		done
		[[ ${*:2} =~ ^[1-9][0-9]*$ ]] && [ "$2" -le 2000 ] ||
			echo "bug $bug: no budget of at most 2000 seeds: $*"
		;;
	*) echo "bug $bug: $kind is no kind of test" ;;
	esac
}

unlisted() { # TABLE KIND DIRECTORY
	comm -23 <(cd "$3" && printf '%s\n' *.txt | sort) \
		<(sed -nE "s/.* $2 ([^ ]+) : .*/\1.txt/p" "$1" | sort -u) |
		sed 's/$/: TABLE does not list it/'
}

declare -A fine # what was found to exist

check() { # TABLE DOCUMENT: print what is wrong
	local bug kind rest words wrong
	comm -23 <(named "$2" | sort -u) <(listed "$1" | sort -u) |
		sed "s|^|bug |; s|\$|: in $pitfalls, but not in TABLE|"
	comm -13 <(named "$2" | sort -u) <(listed "$1" | grep -v ' ' | sort -u) |
		sed "s|^|bug |; s|\$|: in TABLE, but not in $pitfalls|"
	comm -23 <(named "$2" | grep -v ' ' | sort) <(named "$2" | sed -n 's/ .*//p' | sort) |
		sed "s|^|bug |; s|\$|: $pitfalls names not one test, or it twice|"
	while read -r bug kind rest; do
		case $bug in '' | '#'*) continue ;; esac
		if [ "$kind" = none ]; then
			[[ $rest == ": "?* ]] || echo "bug $bug: no reason"
			continue
		fi
		words=${rest%% : *} # a unit's has a colon of its own
		[ "$words" != "$rest" ] || echo "bug $bug: TABLE does not say what goes wrong"
		[ "$kind" != watched ] || read -r kind words <<<"$words"
		[ -z "${fine[$bug $kind $words]:-}" ] || continue
		# shellcheck disable=SC2086 # arguments are words
		wrong=$(test_exists "$bug" "$kind" $words)
		[ -n "$wrong" ] && echo "$wrong" || fine[$bug $kind $words]=yes
	done <"$1"
	unlisted "$1" scenario tests/scenarios
	unlisted "$1" story "$stories"
}

rc=0
scratch=$(mktemp "${TMPDIR:-/tmp}/raftfs-test.XXXXXX") || exit 1
trap 'rm -f "$scratch"' EXIT
check "$table" "$pitfalls" >"$scratch"
breaches=$(cat "$scratch")
[ -z "$breaches" ] || { echo "$breaches"; rc=1; }
noticed() { # WHAT TABLE DOCUMENT: a planted breach
	[ "$(check "$2" "$3")" != "$breaches" ] && return
	echo "a planted breach was not found: $1"
	rc=1
}
planted() { # WHAT SED: in TABLE
	sed "$2" "$table" >"$scratch"
	noticed "$1" "$scratch" "$pitfalls"
}
untold() { # WHAT SED: in the document
	sed "$2" "$pitfalls" >"$scratch"
	noticed "$1" "$table" "$scratch"
}
planted "a bug is gone" '/^26 /d'
planted "a bug with letters is gone" '/^31/d'
planted "the last bug is gone" '/^77/d'
planted "a bug that is not in the document" '$a999 none : x'
planted "no reason" 's/^6 *none .*/6 none/'
planted "an empty reason" 's/^6 *none .*/6 none : /'
planted "not done yet" 's/^26 .*/26 pending : later/'
planted "nothing goes wrong" 's/^\(26 .*\) : .*/\1/'
planted "a scenario that does not exist" '$a7 scenario 07-nothing : x'
planted "a scenario of another bug" \
	'$a8 scenario 07-logs-ordered-by-term-then-index : x'
planted "a scenario of no bug" '/ scenario 17-/d'
planted "a story that does not exist" '$a124 story 124-nothing : x'
planted "a story of another bug" '$a125 story 124-two-writers : x'
planted "a story of no bug" '/ story 124-/d'
planted "a unit test that does not exist" \
	's/quorum_test:value_agrees_with_brute_force/quorum_test:x/'
planted "a unit test file that does not exist" \
	's/quorum_test:/nothing_test:/'
planted "a helper for a test" \
	's/snapshot_test:one_is_loaded_at_a_time/snapshot_test:loaded/'
planted "a watched test that does not exist" \
	'$a6 watched scenario 06-nothing : x'
planted "no bounds" 's/^1  *explore .*/1 explore : x/'
planted "no budget" 's/^31  *sim .*/31 sim members : x/'
planted "too large a budget" 's/^31  *sim .*/31 sim members 2001 : x/'
planted "a feature that does not exist" 's/^31  *sim .*/31 sim members,nothing 100 : x/'
untold "a bug that the document lacks" 's/^- \*\*26\*\* /- /'
untold "a bug that only the document has" 's/^- \*\*26\*\* /- **999** /'
untold "a bug without a test in the document" '/07-logs-ordered/d'
untold "a test of another bug in the document" 's/07-logs-ordered.*txt/08-x.txt/'
exit "$rc"
