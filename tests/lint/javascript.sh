#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# javascript.sh - ESLint finds nothing in any JavaScript, and the types of the playground and the
# site are complete and right. Nothing has to be built for that. The linters of package.json are
# installed into the cache of the tests, so that no other check meets node_modules.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/mirror.sh

needed=$(sed -n 's/.*"node": ">=\([0-9]*\)".*/\1/p' tests/lint/package.json)
found=$(node --version 2>/dev/null) major=${found%%.*} major=${major#v}
if ((${major:-0} < needed)) || ! command -v npm >/dev/null; then
	echo "The linters need Node.js $needed or later with npm; found Node.js: ${found:-none}."
	exit 1
fi

tools=$CACHE/javascript
if ! cat tests/lint/package{,-lock}.json | cmp -s - "$tools/installed"; then
	rm -rf "$tools" && mkdir -p "$tools" && cp tests/lint/package{,-lock}.json "$tools" &&
		npm ci --prefix "$tools" --cache "$tools/downloads" --include=dev --ignore-scripts \
			--no-audit --no-fund --no-update-notifier &&
		cat "$tools"/package{,-lock}.json >"$tools/installed" || exit 1
fi
# Its imports are resolved from where it lies.
cp tests/lint/eslint.config.js "$tools" || exit 1
PATH=$tools/node_modules/.bin:$PATH

lint() { eslint --config "$tools/eslint.config.js" --max-warnings 0 "$@"; }
check_types() { # DIRECTORY: its scripts share one page. cores.js is generated.
	find "$1" -name '*.[jt]s' ! -name cores.js -exec \
		tsc --noEmit --allowJs --checkJs --strict --skipDefaultLibCheck --target es2019 {} +
}

status=0
lint docs tests || status=1
sed -n 's|^#embed "\(.*\.js\)".*|tests/sim/\1|p' tests/sim/html_report.c |
	xargs cat >"$tools/html_report.mjs" || exit 1
lint --stdin --stdin-filename tests/sim/html_report.mjs <"$tools/html_report.mjs" ||
	{ echo "These lines are those of $tools/html_report.mjs." && status=1; }
check_types docs/playground || status=1
check_types docs/site/assets || status=1
exit "$status"
