#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# lease_mutants.sh - without any one of its rules, the model of leases returns stale
# data. Each counterexample is printed. ONLY=RULE selects one line of MUTANTS. Without
# LONG, only one rule is tried.
# long half
set -u
cd "$(dirname "$0")" || exit 1
[ -n "${LONG:-}" ] || ONLY=${ONLY:-EC4_new_lease}

diff <(grep -oP 'RULE\(\K(?!name)\w+' leases.pml | sort -u) <(grep -o '^\w\+' MUTANTS | sort) || {
	echo "expected: one line of MUTANTS for each rule of leases.pml"
	exit 1
}
lines=$(grep "^${ONLY:-\w\+} " MUTANTS) || {
	echo "expected: a rule of MUTANTS in ONLY"
	exit 1
}

rc=0
while read -r line; do
	echo "without ${line% : *}"
	# shellcheck disable=SC2086 # the rule and its bounds are words
	out=$(./spin.sh NEAREST=1 WITHOUT=${line% : *})
	echo "$out"
	[[ $out == *"broken: a stale ${line#* : }" ]] || {
		echo "expected: $line"
		rc=1
	}
done <<<"$lines"
exit "$rc"
