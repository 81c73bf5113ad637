#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long
# workflow.sh - actionlint finds nothing in the workflow for GitHub Actions, and that calls the
# same targets as .ci/run. Debian has no actionlint, so it comes from conda-forge.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/deadline.sh
. tests/lib/sh/mirror.sh

WORKFLOW=.github/workflows/test.yaml
targets=$(sed -n 's/^for target in \(.*\); do$/\1/p' .ci/run)
grep -qF "target: [${targets// /, }]" "$WORKFLOW" ||
	{ echo "FAILED: $WORKFLOW does not call: $targets"; exit 1; }

PATH+=:$CACHE/actionlint/bin
if ! command -v actionlint >/dev/null; then
	command -v micromamba >/dev/null || { echo "needs actionlint, or micromamba"; exit 77; }
	conda_create "$CACHE/actionlint" actionlint || exit 1
fi
actionlint "$WORKFLOW"
