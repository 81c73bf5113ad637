# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced - where tests get packages, and where they keep what they made of them.

# `make clean` removes it. It is not inside $BUILD, because make reads all *.d files there.
CACHE=$(cd "${BASH_SOURCE[0]%/*}/../../.." &&
	realpath --canonicalize-missing "${RAFTFS_TEST_CACHE:-build-cache}")

# micromamba reads the user's settings, but writes only to the cache.
conda_create() { # PREFIX PACKAGE...
	local home=$CACHE/micromamba
	mkdir -p "$home" && ln -sf ~/.condarc ~/.mambarc "$home" || return
	at_length env {HOME,XDG_CACHE_HOME,MAMBA_ROOT_PREFIX}="$home" CONDA_PKGS_DIRS="$home/pkgs" \
		micromamba create --yes --quiet --prefix "$1" \
		--override-channels --channel conda-forge "${@:2}"
}

# The package mirrors that this machine uses.
debian_sites() { # prints lines "SITE RELEASE"
	apt-get indextargets --format '$(ORIGIN) $(SITE) $(RELEASE)' \
		'Created-By: Packages' | sed -n 's/^Debian \(.* bookworm.*\)/\1/p' |
		sort -u
}
