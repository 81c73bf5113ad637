#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# python.sh - flake8 finds nothing in the Python code, and the type annotations
# of the benchmark, the checker, the comparison, the idioms, the soak test, the random undo, the
# packaging and the site are complete and right.
set -u
cd "$(dirname "$0")/../.." || exit 1

for tool in flake8 mypy; do
	command -v "$tool" >/dev/null || { echo "$tool is not installed"; exit 77; }
done
export MYPYPATH=tests/lib/python
status=0
flake8 --isolated --max-line-length=100 tests packaging docs/site || status=1
for directory in tests/bench tests/posix/{checker,comparison,idioms} tests/cluster/playground \
	tests/cluster/history/random_undo packaging; do
	mypy --config-file= --cache-dir=/dev/null --strict "$directory" || status=1
done
MYPYPATH=tests/bench mypy --config-file= --cache-dir=/dev/null --strict tests/soak || status=1
# The libraries of the site need not be installed.
mypy --config-file= --cache-dir=/dev/null --strict --no-site-packages --ignore-missing-imports \
	docs/site || status=1
exit "$status"
