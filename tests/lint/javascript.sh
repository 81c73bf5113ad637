#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# javascript.sh - eslint finds nothing in the playground and the site, and their types are
# complete and right. Nothing has to be built for that.
set -u
cd "$(dirname "$0")/../.." || exit 1

for tool in eslint tsc; do
	command -v "$tool" >/dev/null || { echo "$tool is not installed"; exit 77; }
done
# A Node.js from another source does not look for Debian's modules by itself.
export NODE_PATH=/usr/share/nodejs:/usr/lib/nodejs
mapfile -t sources < <(find docs/playground -name '*.js' ! -name cores.js | sort)
status=0
eslint --no-eslintrc --config tests/lint/eslint.json --format unix "${sources[@]}" \
	docs/site/assets || status=1
tsc --noEmit --allowJs --checkJs --strict --skipDefaultLibCheck --target es2019 \
	--typeRoots docs/playground docs/playground/types.d.ts "${sources[@]}" || status=1
tsc --noEmit --allowJs --checkJs --strict --skipDefaultLibCheck --target es2019 \
	--typeRoots docs/site/assets docs/site/assets/*.js || status=1
exit "$status"
