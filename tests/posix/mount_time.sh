#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# alone
# mount_time.sh - two times that the manual promises. If no write follows an open with O_TRUNC
# within 0.1 s, the file becomes empty. A handled signal interrupts a blocked call after about 1 s.
set -u
cd "$(dirname "$0")/../.." || exit 1
. tests/lib/sh/cluster.sh
. tests/lib/sh/solo.sh

cluster_begin 1
SOLO_OPTIONS=(--timeout "$DEADLINE")
solo_start

note "O_TRUNC without a write"
echo x >f
start=$(milliseconds)
exec 4>f
wait_for test ! -s f || fail "the file was never truncated"
took=$(($(milliseconds) - start))
((took < 2000 * SLOW)) || fail "the truncation took $took ms"
exec 4>&-

note "a handled signal"
echo x >f
python3 - "$CLUSTER_DIR/cut" <<'EOF' || fail "a handled signal ends a call too soon, or too late"
import os, signal, sys, time
from deadline import SLOW
signal.signal(signal.SIGALRM, lambda *_: None)
open(sys.argv[1], "w").close()
start = time.monotonic()
signal.setitimer(signal.ITIMER_REAL, 0.2)
try:
    os.mkdir("d")
except InterruptedError:
    took = time.monotonic() - start
    assert 1.2 <= took < 1 + SLOW, took
else:
    raise AssertionError("there is no quorum")
EOF
must rm "$CLUSTER_DIR/cut"
mkdir d || fail "the interrupted call has taken effect"
solo_stop
