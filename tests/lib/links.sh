#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# links.sh BUILD - prints a word PROGRAM:OBJECT, which is a rule for make, for each
# object of the tests that a program of the tests needs.
#
# A program is a unit test, a source with main(), or a target of the fuzzer. A source that
# includes a header NAME.h of the tests, directly or not, needs the NAME.c beside it, each
# NAME_*.c there that is no program and has no header of its own, and what those need.
# So a fake replaces a part of the product in the programs that include its header.
set -u
cd "$(dirname "$0")/../.." || exit 1

read -r -d '' rules <<'RULES'
function visit(program, file,	i, count, next_file) {
	if ((program, file) in seen)
		return
	seen[program, file]
	if (file ~ /\.c$/ && file != program ".c")
		print build "/" program ":" build "/" substr(file, 1, length(file) - 1) "o"
	count = split(needs[file], next_file, " ")
	for (i = 1; i <= count; i++)
		visit(program, next_file[i])
}
FNR == 1 { files[FILENAME] }
/^int (main|LLVMFuzzerTestOneInput)\(/ || (FNR == 1 && FILENAME ~ /_test\.c$/) {
	programs[substr(FILENAME, 1, length(FILENAME) - 2)]
}
/^#include "tests\// { split($0, word, "\""); needs[FILENAME] = needs[FILENAME] " " word[2] }
END {
	for (file in files) {
		name = file
		if (!sub(/\.c$/, "", name) || name in programs)
			continue
		while (!((name ".h") in files) && sub(/_[a-z]+$/, "", name))
			;
		needs[name ".h"] = needs[name ".h"] " " file
	}
	for (program in programs)
		visit(program, program ".c")
}
RULES
# quota.c becomes a shared library.
find tests -name '*.[ch]' ! -name quota.c -exec awk -v build="$1" "$rules" {} + | sort
