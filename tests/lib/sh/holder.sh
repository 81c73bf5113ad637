# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# sourced, after cluster.sh and puppet.sh - nodes whose mount a holder keeps.
#
#   holder_begin 3        after cluster_begin or guard_begin: short timeouts, and
#                         a socket for each node
#   kept_start 1          node_start with --keep-mount
#   holder_start 1        starts raftfs --hold, and waits until it listens
#   holder_signal 1 TERM  signals the holder, and waits until it has exited
#   container_begin 1     binds a directory of the tree, and opens a file in it
#   container_works 1     both must still work
#
# The socket of node N is ${SOCKET[N]}, and the bind mount is ${BOUND[N]}. A holder
# exits when its mount is removed, as at the end of every test.

declare -a SOCKET BOUND HOLDER
HOLDER_TIMEOUT=$((2 * SLOW)) # a test that does not outwait it sets a long one

# Runs the script again in a private mount namespace; call it before cluster_begin.
# Copies of the mounts of other tests are removed, because they would keep those alive.
enter_mount_namespace() { # SCRIPT
	if [ -z "${HAS_NAMESPACE:-}" ]; then
		unshare --mount true || skip "needs mount namespaces"
		HAS_NAMESPACE=1 exec unshare --mount --propagation private "$1"
	fi
	drop_inherited_mounts
}
open_fuse_to_all() { # in that namespace
	must mkdir "$CLUSTER_DIR/dev"
	must mount -t tmpfs dev "$CLUSTER_DIR/dev"
	must mknod -m 666 "$CLUSTER_DIR/dev/fuse" c 10 229
	must mount --bind "$CLUSTER_DIR/dev/fuse" /dev/fuse
	must umount "$CLUSTER_DIR/dev"
}

holder_begin() {
	local i
	for ((i = 1; i <= NODES; i++)); do
		SOCKET[i]=$CLUSTER_DIR/run/holder$i BOUND[i]=$CLUSTER_DIR/bound$i
		must mkdir "${BOUND[i]}"
		cluster_state "mount ${MNT[i]}"
		cluster_state "mount ${BOUND[i]}"
	done
	NODE_OPTIONS+=" --timeout $HOLDER_TIMEOUT"
}

kept_launch() { node_launch "$1" --keep-mount --holder "${SOCKET[$1]}" "${@:2}"; }
kept_start() { # N [OPTION...]
	kept_launch "$@"
	wait_for node_is_up "$1" || fail "n$1 did not start"
}

holder_of() { cat "${SOCKET[$1]}.pid" 2>/dev/null; } # N: its process ID
has_exited() { ! grep -qs '^State:.[^Z]' "/proc/$1/status"; } # PID
holder_is() { [ "$(holder_of "$1")" = "$2" ] && [ -S "${SOCKET[$1]}" ]; } # N PID
holder_is_gone() { [ ! -e "${SOCKET[$1]}" ] && [ ! -e "${SOCKET[$1]}.pid" ]; } # N
holder_start() { # N [OPTION...]: sets ${HOLDER[N]}
	"$RAFTFS" --hold -f --timeout "$HOLDER_TIMEOUT" --holder "${SOCKET[$1]}" "${@:2}" \
		"${MNT[$1]}" >>"${LOG[$1]}" 2>&1 </dev/null &
	HOLDER[$1]=$!
	cluster_state "pid $! ${MNT[$1]}"
	wait_for holder_is "$1" "${HOLDER[$1]}" && wait_for node_is_mounted "$1" ||
		fail "the holder of n$1 did not start"
}
holder_signal() { # N SIGNAL
	local pid
	pid=$(holder_of "$1") || fail "n$1 has no holder"
	must kill "-$2" "$pid"
	wait_for has_exited "$pid" || fail "the holder of n$1 survives SIG$2"
}

holder_is_claimed() { ctl "$1" health >/dev/null; } # N: there is no warning

fails_with() { # TEXT COMMAND...: and in time
	local said rc=0
	said=$(LC_ALL=C in_time "${@:2}" 2>&1) || rc=$?
	[ "$rc" != 0 ] && [[ $said == *"$1"* ]] || fail "${*:2}: exit code $rc, without '$1': $said"
}

container_begin() { # N
	must mkdir -p "${MNT[$1]}/app"
	must mount --bind "${MNT[$1]}/app" "${BOUND[$1]}"
	puppet container "$1"
	does container open "${BOUND[$1]}/file" trunc
	does container write 0
	WRITTEN=0
}
container_works() { # N
	WRITTEN+=" $((${WRITTEN##* } + 1))"
	does container write "${WRITTEN##* }"
	gets container "$WRITTEN" read
	[ "$(in_time xargs -a "${BOUND[$1]}/file")" = "$WRITTEN" ] ||
		fail "the bind mount of n$1 does not show '$WRITTEN'"
}
container_end() { # N
	puppet_kill container
	must in_time umount --no-canonicalize "${BOUND[$1]}"
}

# umount must end the node, with exit code 0, and its holder.
kept_umount() { # N
	local holder
	holder=$(holder_of "$1")
	must in_time umount "${MNT[$1]}"
	if [ -n "${PID[$1]}" ]; then
		wait_for node_is_gone "$1" || fail "n$1 outlives its mount"
		wait "${PID[$1]}" || fail "n$1 exits with $? after umount"
		PID[$1]=''
	fi
	wait_for has_exited "$holder" || fail "the holder of n$1 outlives its mount"
	must holder_is_gone "$1"
	! node_is_mounted "$1" || fail "a mount is left at ${MNT[$1]}"
}

run_parts() { # NAME...: or those in $PARTS
	local part
	for part in ${PARTS:-$*}; do
		note "$part"
		"$part"
	done
}
