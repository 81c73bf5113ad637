#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# private_apt.sh - runs apt-get or apt-cache for any architecture, with its lists and downloads
# in DIRECTORY. It needs no root, and changes nothing else on this machine.
#
# usage: packaging/private_apt.sh ARCH DIRECTORY get|cache ARGUMENT...
#
# If DIRECTORY/sources.list exists, it replaces the sources of this machine.
set -eu

mkdir -p "$2"/{lists,archives}/partial
arch=$1 directory=$(realpath "$2") sources=()
[ ! -e "$directory/sources.list" ] ||
	sources=(-o "Dir::Etc::SourceList=$directory/sources.list" -o Dir::Etc::SourceParts=-)

# With its own empty list of installed packages, apt fetches all dependencies. The
# hooks of the machine's configuration would clean the machine's cache.
"apt-$3" --quiet=2 --config-file <(printf '#clear %s;\n' \
	APT::Update::{Pre-Invoke,Post-Invoke,Post-Invoke-Success}) \
	-o "APT::Architecture=$arch" -o "APT::Architectures=$arch" \
	-o "Dir::State=$directory" -o "Dir::State::status=/dev/null" \
	-o "Dir::Cache=$directory" -o "APT::Sandbox::User=$(id -un)" "${sources[@]}" "${@:4}"
