# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced by tests/run.sh - prints the result of each test, and sums up.

REASONS='^FAILED|^seed [0-9]* failed|^too few|violation|Assertion|ERROR|error: '
REASONS+='|Sanitizer|raftfs: bug|^expected: '
passed=0 skipped=0 failures=()
declare -A skipped_for=() # the names for each reason

busy() { # LOG: the processor time of the test, in seconds
	awk -F '[ms ]' 'NR == 2 { printf "%d", $1 * 60 + $2 + $4 * 60 + $5 }' \
		"$1.times" 2>/dev/null
	rm -f "$1.times"
}

count_pass() { # NAME REMARK
	passed=$((passed + 1))
	echo "ok $1 ($2)"
}
count_skip() { # NAME REASON
	skipped=$((skipped + 1))
	skipped_for[${2:-no reason given}]+=" $1"
	echo "skip $1: $2"
}
count_failure() { failures+=("$1: $2"); } # NAME REASON

report() { # EXIT_CODE NAME SECONDS
	local log busy
	log=$(log_of "$2")
	busy=$(busy "$log")
	case $1 in
	0)
		count_pass "$2" "$3 s, busy for ${busy:-0} s"
		record_add "$2"
		# These parts need a newer kernel, or more privileges.
		sed -nE 's/^(skipped:|\[  SKIPPED \]) ([^0-9])/  skipped: \2/p' "$log" | sort -u
		;;
	77) count_skip "$2" "$(tail -n 1 "$log")" ;;
	*)
		count_failure "$2" "$(grep -a -m 1 -E "$REASONS" "$log" || tail -n 1 "$log")"
		# It may name a fresh seed, so a later pass must not overwrite it.
		mv "$log" "${log%.log}.failed.log" && log=${log%.log}.failed.log
		echo "FAIL $2 ($3 s, exit code $1, log: $log)"
		# The daemons may have logged much after the reason.
		grep -a -m 15 -nE "$REASONS" "$log" | sed 's/^/  > /'
		tail -n 40 "$log" | sed 's/^/    /'
		;;
	esac
}

# Repeats the skips and failures at the end of a long output. True if the run has passed.
sum_up() { # WARNING: the end of the last line, if it is not empty
	local reason line="$passed passed, ${#failures[@]} failed"
	for reason in "${!skipped_for[@]}"; do
		echo "skipped: $reason"
		fmt --width=100 <<<"   ${skipped_for[$reason]}"
	done
	[ "${#failures[@]}" = 0 ] || printf 'FAIL %s\n' "${failures[@]}"
	[ "$skipped" = 0 ] || line+=", $skipped skipped"
	echo "$line${1:+. $1}"
	[ "${#failures[@]}" = 0 ] && { [ "$skipped" = 0 ] || [ -z "${NO_SKIPS:-}" ]; }
}
