#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# proc.sh - only base/os/proc.c and its header name a path in /proc, and no other source opens
# one that they have made. At the end, one planted breach of each kind must be found.
set -u
cd "$(dirname "$0")/../.." || exit 1

# Comments may name such paths. With all of a file in one line, they are easy to remove.
check_tree() { # ROOT
	local comment='/\*([^*]|\*+[^*/])*\*+/' string='"([^"\\]|\\.)*"'
	local character="'([^'\\\\]|\\\\.)'"
	local path='("|%s)/proc(/[^"]*)?"'
	local call='\b(f?open|opendir|readlink)\(\s*(proc_(fd_)?path|PROC_OWN_FDS)'
	local file
	(cd "$1" && grep -rlE --include='*.[ch]' '/proc\b|proc_(fd_)?path|PROC_OWN_FDS' \
		base proto raft kv fs packaging 2>/dev/null) | grep -v '^base/os/proc\.[ch]$' |
		while read -r file; do
			LC_ALL=C sed -zE "s#($string|$character)|$comment#\\1#g" "$1/$file" |
				tr '\n' ' ' | grep -oE "$path|$call" |
				sed "s#.*#$file: &: use base/os/proc.h#"
		done
}

rc=0
breaches=$(check_tree .)
[ -z "$breaches" ] || { echo "$breaches"; rc=1; }

scratch=$(mktemp -d "${TMPDIR:-/tmp}/raftfs-test.XXXXXX") || exit 1
trap 'rm -rf "$scratch"' EXIT
mkdir "$scratch/fs"
planted() { # CODE: must be reported
	echo "$1" >"$scratch/fs/planted.c"
	[ -n "$(check_tree "$scratch")" ] && return
	echo "a planted breach was not found: $1"
	rc=1
}
planted 'opendir("/proc");'
planted '/* a */ snprintf(path, sizeof path, "/proc/%d/status", pid); /* b */'
planted 'glob("/*"); mem_printf("%s/proc/self/cgroup", root); /* b */'
planted $'fopen(\n\tproc_path(pid, "stat").text, "re");'
exit "$rc"
