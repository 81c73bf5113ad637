#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# lock_contention.sh - eight contenders on three nodes compete for one flock. In
# each tenth round the daemon of a random node is killed or suspended. The writes
# of two holders never mix, and everybody gets the lock in every round.
#
# A holder appends a word of its own several times through the locked descriptor.
# So the file itself shows whose writes took effect, and in which order.
#
# Variables: ROUNDS (50; the long half: 1,000), SESSION_SECONDS and SEED. grant_time.sh
# also sets FAULT_EVERY (10 rounds), and GRANT_MS_MAX, a limit from a death to the next grant.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/puppet.sh

[ -z "${LONG:-}" ] || ROUNDS=${ROUNDS:-1000}
ROUNDS=${ROUNDS:-50}
SEED=${SEED:-$((SRANDOM % 1000000))}
RANDOM=$((SEED % 32768))
SESSION_SECONDS=${SESSION_SECONDS:-$((1 + SLOW))} # without SLOW, the shortest allowed
FAULT_EVERY=${FAULT_EVERY:-10}
CONTENDERS=(1 2 3 4 5 6 7 8) # the first three run on the node of their number
TIME='[0-9]+'
declare -a WORD
declare -A longest_ms=([leader]=0 [follower]=0)
tenures=0

contend() { # CONTENDER: its answer is the time of the grant
	local word=round$round-contender$1-$((++tenures))
	WORD[$1]=$word
	tell "$1" open "${MNT[${PUPPET_NODE[$1]}]}/file", wait flock ex, time, \
		write "$word", write "$word", write "$word", close
}
succeeded() { echo "${WORD[$1]}" >>"$CLUSTER_DIR/succeeded"; }
finishes() { # CONTENDER
	answers "$1" "$TIME"
	succeeded "$1"
}

calm_round() {
	local c first=$RANDOM
	for c in "${CONTENDERS[@]}"; do
		contend $(((first + c) % 8 + 1))
	done
	for c in "${CONTENDERS[@]}"; do
		finishes "$c"
	done
}

all_wait_for() { # HOLDER
	local c
	does "$1" open "${MNT[$1]}/file", wait flock ex, write "round$round-holder"
	for c in "${CONTENDERS[@]}"; do
		[ "$c" = "$1" ] || contend "$c"
	done
	must wait_for waiters_are "$1" 7
}

survivors_finish() { # VICTIM ROLE MILLISECONDS: the time of the death
	local c took_ms=''
	for c in "${CONTENDERS[@]}"; do
		[ "${PUPPET_NODE[$c]}" != "$1" ] || continue
		finishes "$c"
		[ -n "$took_ms" ] && ((took_ms <= ANSWER - $3)) || took_ms=$((ANSWER - $3))
	done
	note "round $round: the next grant came after $took_ms ms"
	[ -z "${GRANT_MS_MAX:-}" ] || ((took_ms <= GRANT_MS_MAX)) ||
		fail "that is more than $GRANT_MS_MAX ms"
	((took_ms <= ${longest_ms[$2]})) || longest_ms[$2]=$took_ms
}

# A contender that has lost its daemon or its lock opens the file again.
victims_finish() { # VICTIM ERRORS
	local c
	for c in "${CONTENDERS[@]}"; do
		[ "${PUPPET_NODE[$c]}" = "$1" ] || continue
		answers "$c" "$TIME|$2"
		if [[ $ANSWER = E* ]]; then
			gets "$c" "ok|EBADF|$2" close
			contend "$c"
			answers "$c" "$TIME"
		fi
		succeeded "$c"
	done
}

# In two of three such rounds the holder is hit, in the middle of its writes. In
# the third, the lock is passed on to waiters that are dead.
faulty_round() { # NUMBER of the fault
	local victim=$((RANDOM % 3 + 1)) holder role=follower died_ms
	local hit=node_kill9 revive=node_start errors='ENOTCONN|ECONNABORTED'
	(($1 % 2 != 0)) || hit=node_freeze revive=node_thaw errors='EIO|ETIMEDOUT|EROFS'
	holder=$(($1 % 3 != 0 ? victim : victim % 3 + 1))
	all_wait_for "$holder"
	[ "$holder" != "$victim" ] || tell "$holder" repeat write "round$round-holder"
	[ "$(leader_by "$victim")" != "$victim" ] || role=leader
	note "round $round: $hit of the $role n$victim; the holder is on n$holder"
	died_ms=$(milliseconds)
	"$hit" "$victim"
	if [ "$holder" != "$victim" ]; then
		does "$holder" close
		contend "$holder"
	fi
	survivors_finish "$victim" "$role" "$died_ms"
	"$revive" "$victim"
	must wait_for cluster_is_one
	victims_finish "$victim" "$errors"
}

judge() {
	local runs=$CLUSTER_DIR/runs wrong
	in_time uniq -c "${MNT[1]}/file" >"$runs" || fail "the file cannot be read"
	wrong=$(awk 'seen[$2]++ { print $2; exit }' "$runs")
	[ -z "$wrong" ] || fail "$wrong wrote after its successor"
	wrong=$(awk '$1 == 3 { print $2 }' "$runs" | grep -m 1 -vxFf - "$CLUSTER_DIR/succeeded")
	[ -z "$wrong" ] || fail "the file does not have the three writes of $wrong"
	trees_are_equal || fail "the trees differ"
}

cluster_begin 3
echo "seed $SEED"
NODE_OPTIONS="--session-timeout $SESSION_SECONDS --timeout $DEADLINE"
cluster_start
for c in "${CONTENDERS[@]}"; do
	puppet "$c" $(((c - 1) % 3 + 1))
done
for ((round = 1; round <= ROUNDS; round++)); do
	if ((round % FAULT_EVERY == 0)); then
		faulty_round $((round / FAULT_EVERY))
	else
		calm_round
	fi
done
must wait_for no_locks 1
puppets_end
judge
echo "$ROUNDS rounds with sessions of $SESSION_SECONDS s; the longest time from a death to" \
	"the next grant: ${longest_ms[follower]} ms (follower), ${longest_ms[leader]} ms (leader)"
