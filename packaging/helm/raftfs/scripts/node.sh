#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
# node.sh ARGUMENT... - starts the node of a machine, when its holder has made the socket
# $HOLDER. Otherwise the node would start a holder in its own container.
#
# A learner joins at the first of $VOTERS that listens. If none does, it starts all the same,
# because it may be a member already.
set -u
[ -e "$HOLDER" ] || echo "waiting for the pod of the holder"
until [ -e "$HOLDER" ]; do
	sleep 0.2
done

read -r -a voters <<<"${VOTERS:-}"
for voter in "${voters[@]}"; do
	host=${voter%:*}
	# shellcheck disable=SC2016 # the inner shell expands them
	timeout 2 bash -c ': <"/dev/tcp/$0/$1"' "${host//[][]/}" "${voter##*:}" 2>/dev/null && break
done
exec raftfs ${voter:+"--join=$voter"} "$@"
