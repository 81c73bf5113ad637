# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced - says what was measured, when and where, in the form that results.py reads.

# Changed pages and charts do not count, because each benchmark writes its results there.
describe_commit() {
	local commit
	commit=$(git describe --always 2>/dev/null) || { echo unknown; return; }
	git diff --quiet HEAD -- . ':!*.md' ':!*.svg' || commit+=-dirty
	echo "$commit"
}

describe_machine() { # DIRECTORY [COMMIT]: DIRECTORY is on the measured disk
	echo "# commit ${2:-$(describe_commit)}"
	echo "# date $(date +%F)"
	echo "# machine $(nproc) cores ($(lscpu | sed -n 's/^Model name: *//p' | head -n 1))," \
		"Linux $(uname -r | cut -d . -f 1,2)," \
		"$(df --output=fstype "$1" | tail -n 1)"
}
