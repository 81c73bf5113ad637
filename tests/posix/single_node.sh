#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# single_node.sh - the mount behaves as documented when the quorum goes or comes
# back at an exact moment: deferred O_TRUNC, deadlines, signals, and readers
# beside a writer. Below the mount is a map without Raft whose quorum is a
# file (tests/lib/fakes/fake_kv.h).
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/solo.sh

NEVER=3600 # the longest --timeout; the deadline passes first

cut() { : >"$CLUSTER_DIR/cut"; }
heal() { rm -f "$CLUSTER_DIR/cut"; }
is() { # FILE CONTENT
	local got
	got=$(in_time cat "$1") || fail "$1 can not be read"
	[ "$got" = "$2" ] || fail "$1 holds '$got', not '$2'"
}
refused() { # MESSAGE COMMAND...: it must fail with this message
	local said=$1 out
	shift
	out=$(in_time "$@" 2>&1) && fail "$*: was not refused"
	[[ $out == *"$said"* ]] || fail "$*: $out"
}

cluster_begin 1
[ -x "$RAFTFS_BUILD/tests/tools/raftfs-fake-kv" ] || fail "raftfs-fake-kv is not built"
export CUT=$CLUSTER_DIR/cut

note "without a quorum"
solo_start
echo old >f
cut
refused "Read-only file system" bash -c 'echo new >f'
refused "Read-only file system" bash -c 'echo new >g'
refused "Read-only file system" bash -c 'echo new >>f'
refused "Read-only file system" mkdir d
refused "Read-only file system" rm f
is f old
heal
echo back >f
is f back

note "the quorum goes between open and write"
for ((i = 0; i < 20; i++)); do # until it is done before the 100 ms are over
	took=$(bash -c 'start=${EPOCHREALTIME/[.,]/}; exec 3>f; : >"$CUT"
		echo $(((${EPOCHREALTIME/[.,]/} - start) / 1000))
		echo lost >&3' 2>/dev/null) &&
		fail "a write without a quorum was not refused"
	[ "$took" -ge 90 ] || break
	heal
	echo back >f
done
[ "$i" != 20 ] || note "too slow to cut before the truncation"
is f back
heal
is f back # closing the file has not emptied it
bash -c 'exec 3>f; : >"$CUT"; echo lost >&3; rm "$CUT"; echo kept >&3' 2>/dev/null
is f kept

note "O_TRUNC: until the first write the old content stands"
seen=''
for ((i = 0; i < 20; i++)); do # until it is done before the 100 ms are over
	echo kept >f
	start=$(date +%s%3N)
	seen=$(bash -c 'exec 3>f; cat f; echo new >&3; cat f')
	[ $(($(date +%s%3N) - start)) -ge 90 ] || break
done
[ "$i" = 20 ] || [ "$seen" = $'kept\nnew' ] || fail "seen before the write: $seen"
[ "$i" != 20 ] || note "too slow to look before the write"
[ "$(bash -c 'exec 3>f; echo child >>f; cat f')" = child ] ||
	fail "an append after the open was cut off"
: >f
[ ! -s f ] || fail "closing did not wait for the truncation"
solo_stop

note "reads and signals do not wait for --timeout"
SOLO_OPTIONS=(--timeout "$NEVER")
solo_start
echo x >f
cut
in_time df . >/dev/null || fail df
[ "$(in_time ls)" = f ] || fail ls
in_time grep -q '^quorum: no' .raftfs/status || fail "status says nothing"
is .raftfs/leader ''
replies 124 '*' in_time timeout --foreground -s INT 0.3 mkdir d
replies 137 '*' in_time timeout --foreground -s KILL 0.3 mkdir d
heal
mkdir d || fail "what was interrupted was done"
solo_stop

note "a refused asynchronous write cuts nothing off"
solo_start
must mkdir limited
must ctl 1 limits /limited --bytes 4K >/dev/null
echo short >limited/f
exec 3<>limited/f
ctl 1 set /limited/f "what another node has made longer" # fake_kv does not tell the kernel
"$BUILD/tests/posix/appends" beyond <&3 || fail "a write beyond the limit succeeds"
is limited/f "what another node has made longer"
"$BUILD/tests/posix/appends" cut <&3 || fail "no truncation after a refused write"
is limited/f w
exec 3<&-

note "a program calls exec while its asynchronous writes are in flight"
python3 - "$CLUSTER_DIR/executed" <<'EOF' &
import os
import sys
from aio import Writes

writes = Writes(b"new", 40)
files = [os.open(f"exec-{i}", os.O_RDWR | os.O_CREAT | os.O_DIRECT) for i in range(40)]
for fd in files:
    os.ftruncate(fd, 3)  # The kernel would wait for a write that extends the file.
for fd in files:
    writes.submit(fd)
os.execv("/bin/touch", ["touch", sys.argv[1]])
EOF
wait_for test -e "$CLUSTER_DIR/executed" || fail "exec and the daemon wait for each other"
is exec-39 new

if kernel_allows 6 9 RWF_NOAPPEND; then
	note "RWF_NOAPPEND overrides O_APPEND, inside the file and beyond its end"
	printf abc >f
	python3 -c 'import os; [os.pwritev(1, [b"x"], at, 0x20) for at in (1, 5)]' >>f
	cmp f <(printf 'axc\0\0x') || fail "a write has missed its offset"
fi
solo_stop

SOLO_OPTIONS=(--timeout 2) # Strict reads must outwait it.
for READS in strict fresh; do
	note "a mount below the tree, --reads $READS"
	solo_start
	mkdir -p d/e known
	cluster_state "mount $PWD/d/e"
	mount -t tmpfs inside d/e
	ln -s d link
	echo here >d/e/file
	cut
	if [ "$READS" = strict ]; then
		refused "Connection timed out" ls d
		refused "Connection timed out" mkdir known
		refused "Connection timed out" cat link/e/file
	else
		is d/e/file here
	fi
	heal
	is d/e/file here
	is link/e/file here
	umount d/e
	solo_stop
done
unset READS
SOLO_OPTIONS=(--timeout "$NEVER")

note "texts made on demand"
solo_start
flags=MAP_SHARED
kernel_allows 6 6 "a shared map shows the status" || flags=MAP_PRIVATE
python3 - "$flags" <<'EOF' || fail "size and content do not agree, or a copy is empty"
import mmap, os, shutil, sys
for name in "status", "status.json":
    with open(".raftfs/" + name, "rb") as text:
        content = text.read()
        assert len(content) == os.fstat(text.fileno()).st_size > 0
        shutil.copy2(".raftfs/" + name, "copy")  # by sendfile(2)
        assert os.path.getsize("copy") > 0
        map = mmap.mmap(text.fileno(), 0, getattr(mmap, sys.argv[1]), mmap.PROT_READ)
        assert map[:] == content
EOF
cp .raftfs/status copy
[ -s copy ] || fail "a copy of the status is empty"
tar --sparse -cf - .raftfs/status | tar -xOf - | grep -q '^quorum: ' ||
	fail "tar takes the status for a hole"
solo_stop

note "before the cluster is founded"
solo_start FAKE_KV_UNBORN=1
[ -z "$(in_time ls -A)" ] || fail "the unborn root is not empty"
refused "No such file" cat f
in_time df . >/dev/null || fail df
in_time cat .raftfs/status >/dev/null || fail status
solo_stop

note "in the background, and the session comes late"
late=$CLUSTER_DIR/late
launch() { # TIMEOUT: returns when it serves; sets $came if it had a session then
	in_time env FAKE_KV_NO_SESSION="$late" "$RAFTFS_BUILD/tests/tools/raftfs-fake-kv" \
		--id solo --data "${DATA[1]}" --timeout "$1" "${MNT[1]}" \
		>"$CLUSTER_DIR/said" 2>&1 </dev/null || fail "$(cat "$CLUSTER_DIR/said")"
	came=yes
	[ ! -e "$late" ] || came=no
}
solo_ended() { ! pgrep --full -- "--data ${DATA[1]} " >/dev/null; }
solo_end() {
	must umount "${MNT[1]}"
	wait_for solo_ended || fail "it does not end"
}
comes_late() {
	wait_for solo_is_up && sleep 0.3 && rm "$late"
}
cluster_state "mount ${MNT[1]}"
: >"$late"
comes_late &
launch "$NEVER"
[ "$came" = yes ] || fail "the launch ended before writes were taken"
[ ! -s "$CLUSTER_DIR/said" ] || fail "it said: $(cat "$CLUSTER_DIR/said")"
solo_end
: >"$late"
launch 1
grep -q '^raftfs: writes wait' "$CLUSTER_DIR/said" || fail "no word of the missing session"
solo_end
rm "$late"

for way in "" "FAKE_KV_ASYNC=1 FAKE_KV_DELAY_MS=1"; do
	note "readers beside a writer ($way)"
	# shellcheck disable=SC2086
	solo_start FAKE_KV_X= $way
	printf '%01000d\n' 0 >f
	for reader in 1 2 3; do
		while text=$(<f) && [ "$text" != "$(printf '%01000d' 400)" ]; do
			[ ${#text} = 1000 ] || { echo "${#text} bytes"; break; }
		done >"$CLUSTER_DIR/torn$reader" &
		readers[reader]=$!
	done
	for ((i = 1; i <= 400; i++)); do
		printf '%01000d\n' "$i" >f
	done
	wait "${readers[@]}"
	cat "$CLUSTER_DIR"/torn* | sort | uniq -c | grep . && fail "torn or empty"
	solo_stop
done
