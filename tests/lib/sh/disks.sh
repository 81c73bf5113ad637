# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced - fills the data disk of a node that is running.

mib_free() { echo $(($(df --output=avail "${DATA[$1]}" | tail -n 1) / 1024)); } # N

# Creates a file named filler.* that leaves only MIB free. That fails if the node takes more than
# MIB at the same moment, as for a new segment of its log. So call it through wait_for.
leave_free() { # N MIB
	local mib=$(($(mib_free "$1") - $2))
	((mib <= 0)) || fallocate -l "${mib}M" "$(mktemp "${DATA[$1]}/filler.XXXXXX")"
}
