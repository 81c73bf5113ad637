# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced - fills the data disk of a node that is running.
#
# The node takes space at any moment, up to a whole segment of its log. So a measurement can be
# out of date when it is used, and leave_free is a condition for wait_for, not a command for must.

mib_free() { echo $(($(df --output=avail "${DATA[$1]}" | tail -n 1) / 1024)); } # N

# Takes all the rest at once, with a file named filler.*. False if the node took more meanwhile.
leave_free() { # N MIB
	local mib=$(($(mib_free "$1") - $2))
	((mib <= 0)) || fallocate -l "${mib}M" "$(mktemp "${DATA[$1]}/filler.XXXXXX")"
}
