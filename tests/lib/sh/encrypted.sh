# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2034
# sourced, after cluster.sh - functions for tests of encrypted clusters. The
# nodes have network namespaces, and do not get --insecure unless a test adds it.
NET_OPTIONS=''

# Like cluster_begin. The first FOUNDERS nodes are in $PEERS, and $SECRET is a
# file for --secret.
encrypted_begin() { # COUNT FOUNDERS
	cluster_begin "$1"
	PEERS=$(cut -d , -f "1-$2" <<<"$PEERS")
	SECRET=$CLUSTER_DIR/secret
	must "$RAFTFSCTL" secret "$SECRET"
}
# Runs a command that prints an invitation, and keeps that for node N.
invitation_for() { # N COMMAND...
	local line
	line=$("${@:2}") || fail "${*:2}"
	[[ $line =~ raftfs\ --join\ (n[0-9]+-([0-9a-f]{32})@[^ ]+)\ /mnt/raftfs$ ]] ||
		fail "no invitation: $line"
	JOIN[$1]=${BASH_REMATCH[1]}
	echo "${BASH_REMATCH[2]}" >>"$CLUSTER_DIR/invitations"
}
invite() { invitation_for "$2" ctl "$1" invite "n$2" "${@:3}"; } # BY N [WORD...]
await_members() { # N "n1=voter ..."
	wait_for members_are "$1" "$2" || fail "n$1 lists $(members_of "$1"), not $2"
}
status_has() { [[ $(status_of "$1" "$2") == *"$3"* ]]; } # N KEY TEXT
await_status() { # N KEY TEXT
	wait_for status_has "$@" || fail "n$1 shows $2: $(status_of "$1" "$2"), not $3"
}
is_refused() { # N TEXT [OPTION...]: the node is started, and ends with that text
	cat "${LOG[$1]}" >>"$CLUSTER_DIR/earlier.log" 2>/dev/null
	! grep -E "$COMPLAINTS" "$CLUSTER_DIR/earlier.log" || fail "n$1 has complained"
	: >"${LOG[$1]}"
	node_launch "$1" "${@:3}"
	node_ends "$1" "$2"
}
has_value() { [ "$(ctl "$1" get /value 2>/dev/null)" = "$2" ]; } # N VALUE
replicates() { # FROM TO
	local value=$EPOCHREALTIME
	await_serving "$1" "$2"
	ctl "$1" set /value "$value" || fail "n$1 cannot write"
	has_value "$2" "$value" || fail "n$2 does not get what n$1 writes"
}
in_net() { nsenter "--net=/run/netns/$(net_name "$1")" "${@:2}"; } # N COMMAND...
