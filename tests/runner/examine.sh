#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# examine.sh - says in one line which tests of the mount this machine cannot run, and why.
#
# The exit code is 0 if it can run all, 1 if it can run none, and 2 if it can only run the demo,
# which needs no root.
set -u
cd "$(dirname "$0")/../.." || exit 1

if ! reason=$(packaging/can_mount.sh); then
	echo "NO MOUNT IS TESTED: $reason"
	exit 1
fi
if ! reason=$(packaging/can_mount.sh --root); then
	echo "MOST TESTS OF THE MOUNT ARE SKIPPED: $reason"
	exit 2
fi
