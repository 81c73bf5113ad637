# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced - where tests get Debian packages, and where they keep what they made of them.

# shellcheck disable=SC2034 # for the callers
CACHE=${RAFTFS_TEST_CACHE:-/var/cache/raftfs-test}

# The package mirrors that this machine uses.
debian_sites() { # prints lines "SITE RELEASE"
	apt-get indextargets --format '$(ORIGIN) $(SITE) $(RELEASE)' \
		'Created-By: Packages' | sed -n 's/^Debian \(.* bookworm.*\)/\1/p' |
		sort -u
}
