#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# long half
# service_failovers.sh - on hard mounts, the old instance of a database changes nothing after a
# new one on another node has got the lock, although it lives on and its node returns.
#
# Each database is there twice. One old instance writes during the outage, so its call waits.
# The other one writes after the outage. SQLite in both modes fails over once. With LONG,
# it does so $FAILOVERS times, and so does LevelDB. tests/lib/sh/services.sh has further variables.
set -u
cd "$(dirname "$0")/../../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/guard.sh
. tests/lib/sh/puppet.sh
. tests/lib/sh/holder.sh
. tests/lib/sh/services.sh

[ -n "${LONG:-}" ] || FAILOVERS=1
FAILOVERS=${FAILOVERS:-30}
KINDS="journal wal ${LONG:+leveldb}"
DATABASES=$(for kind in $KINDS; do echo "$kind".{waiting,idle}; done)

instance() { # old|new N DATABASE
	puppet_start "$1.$3" "$2" "${SERVICE[@]}" obey "${3%.*}" "${MNT[$2]}/$ROUND/$3" \
		"$CLUSTER_DIR"
}
opens() { gets "$1" 'ok|error: .*(lock|LOCK).*' open && [ "$ANSWER" = ok ]; } # NAME

# SQLite in WAL mode may die of SIGBUS instead of answering.
is_refused() { # NAME
	local rc=0
	read -r -t "$DEADLINE" -u "${PUPPET_OUT[$1]}" ANSWER || rc=$?
	[[ $rc = 0 && $ANSWER == error:* && $ANSWER != *malformed* ]] && return
	[[ $rc = 1 && $1 == old.wal.* ]] || puppet_fail "$1" "expected an error, got '$ANSWER'"
	unset "PUPPET[$1]"
}

# The kernel writes the shared memory of the new instances back when it likes.
files() {
	(cd "${MNT[2]}/$ROUND" && find . -type f -printf '%p %i\n' ! -name '*-shm' \
		-printf '%p %T@\n' -exec cksum {} + | sort)
}

# --- Faults: n1 goes away, and FAULT_end brings it back ----------------------------------

cut_off() { node_cut 1; }
cut_off_end() { node_heal 1; }
stop() { must node_stop 1; }
stop_end() { start_again 1; }
cut_and_crash() { node_cut 1; }
cut_and_crash_end() { crash 1 && node_heal 1; }
cut_and_restart() { node_cut 1; }
cut_and_restart_end() { restart 1 && node_heal 1; }

old_instances_start() {
	local db
	for db in $DATABASES; do
		must mkdir -p "${MNT[1]}/$ROUND/$db"
		instance old 1 "$db"
		instance new 2 "$db"
	done
	for db in $DATABASES; do
		does "old.$db" open
		does "old.$db" put 1
		does "old.$db" begin
	done
}

new_instances_take_over() {
	local db
	for db in $DATABASES; do
		wait_for opens "new.$db" || fail "$db does not fail over: $ANSWER"
		wait_for eval "gets new.$db 'ok|.*is locked' put 2; [ \"\$ANSWER\" = ok ]" ||
			fail "$db stays locked"
	done
}

old_instances_fail() {
	local db
	for db in $DATABASES; do
		[[ $db == *.waiting ]] || tell "old.$db" put 666
		is_refused "old.$db"
		[ -z "${PUPPET[old.$db]:-}" ] || does "old.$db" close
	done
}

# The third node opens the databases anew.
nothing_is_lost() {
	local db found
	for db in $DATABASES; do
		does "new.$db" put 3
		does "new.$db" close
		found=$(in_time "${SERVICE[@]}" list "${db%.*}" \
			"${MNT[3]}/$ROUND/$db" "$CLUSTER_DIR" | xargs)
		[ "$found" = '1 2 3' ] || fail "$db has '$found' instead of '1 2 3'"
	done
}

failover() { # FAULT LEADER
	local kind before
	note "failover $ROUND: $1, while n$2 leads"
	[ "$(the_leader)" = "$2" ] || must ctl "$2" transfer "n$2" >/dev/null
	old_instances_start
	"$1"
	for kind in $KINDS; do
		tell "old.$kind.waiting" put 666
	done
	new_instances_take_over
	before=$(files)
	for kind in $KINDS; do
		has_no_answer "old.$kind.waiting"
	done
	"$1_end"
	wait_for cluster_is_one || fail "the nodes are not one cluster"
	old_instances_fail
	diff <(echo "$before") <(files) || fail "an old instance has changed a file"
	nothing_is_lost
	puppets_end
}

services_begin
for ((ROUND = 1; ROUND <= FAILOVERS; ROUND++)); do
	draw cut_off cut_off stop cut_and_crash cut_and_restart
	((ROUND > 1)) || DRAWN=cut_off
	failover "$DRAWN" $((1 + RANDOM % 3))
done
note "no old instance has changed anything in $FAILOVERS failovers"
