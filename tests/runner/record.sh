# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced by tests/run.sh - remembers which tests have passed, so that `make long` can resume.
#
# Each line of the record has a fingerprint and the name of a test. The fingerprint covers all
# sources, because tests also type the guides. It also covers the variables that tests read,
# so a pass with ONLY= or COUNT=1 does not count for the whole test.

record='' fingerprint='' sources_read_at=''

# A log in the top directory is no source, and neither is what tests or editors generate.
find_sources() { # EXPRESSION...
	find Makefile ./*.md .c[il]* .dockerignore .github base docker docs fs kv man packaging \
		proto raft tests -type f ! -name cores.js ! -name '*.pyc' ! -name '.*.sw?' \
		"$@" 2>/dev/null
}

settings() {
	local name
	local reads='\$\{[A-Z][A-Z0-9_]*:?[-=+]|(environ(\.get)?|getenv)[[(]"[A-Z][A-Z0-9_]*'
	local harmless='.*DEADLINE|CLUSTER_STATE|HOME|JOBS|MAKE.*|NO_SKIPS|PATH|SUDO_.*|TERM|USER'
	harmless+='|RAFTFS_TEST_CACHE'
	uname -r # Tests leave out what the kernel lacks.
	for name in CC CFLAGS $(grep -rIhoE "$reads" tests | tr -cd 'A-Z0-9_\n' |
		LC_ALL=C sort -u | grep -vxE "$harmless"); do
		printenv "$name" && echo "$name"
	done
}

record_open() { # FILE
	record=$1 sources_read_at=$(date +%s.%N)
	touch "$record" || exit 2
	fingerprint=$({ settings; find_sources -print0 | LC_ALL=C sort -z | xargs -0 sha256sum; } |
		sha256sum | cut -c 1-16)
	! grep -q "^$fingerprint " "$record" ||
		echo "What has passed with these sources is not repeated. To begin anew: rm $record"
}

record_has() { [ -n "$record" ] && grep -qxF "$fingerprint $1" "$record"; } # NAME

record_add() { # NAME
	local changed
	[ -n "$record" ] || return 0
	changed=$(find_sources -newerct "@$sources_read_at" -print -quit)
	if [ -n "$changed" ]; then
		echo "$changed has changed, so the rest of this run is not recorded."
		record=''
	else
		echo "$fingerprint $1" >>"$record"
	fi
}
