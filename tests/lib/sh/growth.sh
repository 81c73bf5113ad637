# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2034
# sourced, after cluster.sh - measures what a node takes, and finds out whether that grows.

FOOTPRINT='KiB of memory,descriptors,KiB of data'

# Prints the three figures of $FOOTPRINT for the node's processes and its data directory.
footprint_of() { # N PID...
	local pid statuses=() descriptors=()
	for pid in "${@:2}"; do
		statuses+=("/proc/$pid/status") descriptors+=("/proc/$pid/fd"/*)
	done
	# The reserve has a fixed size, and would only hide growth. du complains of the files
	# that go while it looks.
	echo "$(awk '/^(RssAnon|RssShmem|VmSwap)/ { kib += $2 } END { print kib }' \
		"${statuses[@]}")" "${#descriptors[@]}" \
		"$(du -sk --exclude 'reserve-*' "${DATA[$1]}" 2>/dev/null | cut -f 1)"
}

# Each line of the file has a time, the name of a node, and one figure for each of NAMES.
# Compares the means from the time EARLY until before EARLY_END with those from LATE on.
# False if one has grown by more than 20 %, or was not measured.
levels_off() { # FILE NAMES EARLY EARLY_END LATE
	awk -v names="$2" -v from="$3" -v to="$4" -v late_from="$5" -v nodes="$NODES" '
	BEGIN { figures = split(names, what, ",") }
	$1 >= from && $1 < to || $1 >= late_from {
		is_late = $1 >= late_from
		count[$2, is_late]++
		for (i = 1; i <= figures; i++) sum[$2, is_late, i] += $(i + 2)
	}
	END {
		for (n = 1; n <= nodes; n++) for (i = 1; i <= figures; i++) {
			if (!sum["n" n, 0, i] || !sum["n" n, 1, i]) {
				print "too few samples to compare the " what[i] " of n" n
				exit 1
			}
			early = sum["n" n, 0, i] / count["n" n, 0]
			late = sum["n" n, 1, i] / count["n" n, 1]
			printf "n%d: %.0f %s early, %.0f at the end%s\n", n, early,
				what[i], late, (late > 1.2 * early ? ": TOO MUCH" : "")
			grown += late > 1.2 * early
		}
		exit grown > 0
	}' "$1"
}
