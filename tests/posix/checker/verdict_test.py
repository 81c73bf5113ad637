# SPDX-License-Identifier: Apache-2.0
"""The verdict finds each kind of planted fault, and accepts the nearest history that is right.

A history is written as calls that follow each other, with their results after "=". A line that
begins with "*" starts an episode with these facts on n1, or without facts ends it. A call takes
0.02 s, or until the end if it has "&". The line "+ 9" lets nine seconds pass. The child of a
fork is k1. A read finds intact records, unless it has the word "torn".
"""
import json
import sys
from collections import Counter
from pathlib import Path

from excuses import EXCUSES
from history import Call, Episode, History, Process
from nodes import SLOW
from plan import THREADS
from verdict import judge

END = 100 * SLOW
FILE = "a1 open 0 f rw,creat = 7; a1 write 0 0 2; a2 open 0 f rw,append = 7;"  # has [1, 1]
MAP = FILE + "a1 map 0 = 2; a1 store 0 0;"
LOCK = FILE + "a1 lock 0 flock ex all try;"
TAKEN = LOCK + "* outage lapse; a2 lock 0 flock ex all try; *;"
OVERTAKEN = LOCK + ("a1 open 1 g rw,creat = 8; a1 write 1 0 2; a1 map 1 = 2; a2 open 1 g rw = 8;"
                    "* outage lapse; a2 lock 0 flock ex all try; a1 store 1 0;")  # g has [2, 2]
WAL = "a1 connect wal off; a1 begin wal; a1 commit wal;"
REPLACE = "b2 open 0 g w,creat = 8; b2 rename g f;"
CUT = FILE + "* outage old;"
REPLACED = CUT + REPLACE
OLD_READ = CUT + "a2 write 0 0 1; a1 read 0 = [1,1]; *;"
EMPTIED = FILE + "b1 open 0 f w,trunc = 7;"
REFUSED = EMPTIED + "* full; b1 write 0 0 1 = ENOSPC; *;"
TAKE = "* outage lapse; a2 lock 0 flock ex all try; *;"
BESIDE = FILE + "b1 open 1 g rw,creat = 8; b1 write 1 0 2; b1 map 1 = 2; a2 open 1 g rw = 8;"
OUTDATED = BESIDE + "b1 open 0 f rw = 7; a2 lock 0 flock ex all try; a2 write 1 0 1;"  # to [3, 2]
PASSED_ON = "a2 lock 0 flock un all try; b1 lock 0 flock ex all wait;"
TORN = "b1 store 1 0 whole; b1 msync 1; a2 read 1 torn = [4,2]"
FORKED = LOCK + "a1 open 1 g w,creat = 8; a1 fork;"
SHARED = "b1 lock 0 flock sh all try; * outage lapse;" + REPLACE + "*; b1 unlink f = EIO"
RESTART = "+ 9; c1 open 0 f rw = 7; c1 map 0 = 3; c1 load 0 0 = SIGBUS"
CASES = [  # the common part, the right end, the wrong end, and its finding
    (FILE + "a2 write 0 0 1; z3 open 0 f r = 7;", "z3 read 0 = [1,1,2]", "z3 read 0 = [1,1]",
     "read has a wrong result"),
    # Each read begins at offset 0, so none may finish a value that an earlier one has begun.
    (FILE + "a3 open 0 f r = 7; a3 read 0 = [1,1]; b1 open 0 f w,trunc = 7; b1 write 0 0 1;",
     "a3 read 0 = [2]", "a3 read 0 = [1,1]", "read has a wrong result"),
    (FILE + "a1 unlink f;", "a2 stat f = ENOENT", "a2 stat f = [7,2]", "stat has a wrong result"),
    (FILE + "a2 write 0 0 1;", "* outage old; a1 read 0 = [1,1]", "a1 read 0 = [1,1]",
     "read has a wrong result"),
    (FILE + "b1 open 0 f w,trunc = 7;", "a2 read 0 = [1,1]", "a1 read 0 = [1,1]",
     "read has a wrong result"),
    (FILE + "b1 open 0 f w,trunc = 7; a2 write 0 0 1; b1 close 0;", "a2 read 0 = [2]",
     "a2 read 0 = []; a1 read 0 = []", "write is lost"),
    (FILE + "* outage old; a1 open 1 f w,trunc = 7; a1 close 1; *; z2 open 0 f r = 7;",
     "z2 read 0 = []", "z2 read 0 = [1,1]; z2 read 0 = [1,1]", "O_TRUNC is lost"),
    (MAP + "z2 open 0 f r = 7;", "z2 read 0 = [2,1]", "z2 read 0 = [1,1]", "store is lost"),
    (FILE + "a1 map 0 = 2; a1 truncate 0 0; a1 open 1 f r = 7;",
     "a2 write 0 0 1; a1 store 0 0; a1 read 1 = [2]",
     "a1 write 0 0 1; a1 store 0 0; a1 read 1 = [2]", "store is lost"),
    (MAP + "* outage full;", "a1 write 0 0 1 = ENOSPC", "a1 msync 0 = ENOSPC",
     "msync gets ENOSPC without a cause"),
    (FILE + "a1 truncate 0 3; a1 map 0 = 3; a1 dup 0 1; a1 map 1 = 3;"
     "a1 open 2 f rw = 7; a1 map 2 = 3; * full; a1 store 0 2;",
     "a1 msync 1 = ENOSPC; a1 msync 0; *; z2 open 0 f r = 7; z2 read 0 = [1,1,0]",
     "a1 msync 2 = ENOSPC; a1 msync 0; *; z2 open 0 f r = 7; z2 read 0 = [1,1,0]", "store is lost"),
    (LOCK, "a2 lock 0 flock sh all try = EAGAIN", "a2 lock 0 flock sh all try",
     "two conflicting locks are held"),
    (LOCK + "a1 lock 0 flock un all try;", "a2 lock 0 flock ex all try",
     "a2 lock 0 flock ex all try = EAGAIN", "a free lock is refused"),
    (FILE + "a1 lock 0 flock ex all try & = EAGAIN; a2 lock 0 flock ex all try = EAGAIN;",
     "* outage lapse; a2 lock 0 flock ex all try", "a2 lock 0 flock ex all try",
     "a free lock is refused"),
    (TAKEN, "a1 write 0 0 1 = EIO", "a1 write 0 0 1", "write lands after its lock has gone"),
    (TAKEN + "a1 map 0 = 2; a1 store 0 0; z2 open 0 f r = 7;", "z2 read 0 = [1,1]",
     "z2 read 0 = [2,1]", "store lands after its lock has gone"),
    (OVERTAKEN, "a1 close 0; *; z2 open 0 g r = 8; z2 read 0 = [3,2]",
     "*; a1 close 0; z2 open 0 g r = 8; z2 read 0 = [3,2]", "store lands after its lock has gone"),
    (OVERTAKEN + "a1 close 0; a2 write 1 0 1; *; z2 open 0 g r = 8;", "z2 read 0 = [4,2]",
     "z2 read 0 = [3,2]", "store lands after its lock has gone"),
    (OVERTAKEN + "a1 close 0; a2 map 1 = 2; a2 store 1 0; a2 msync 1; *; z2 open 0 g r = 8;",
     "z2 read 0 = [4,2]", "z2 read 0 = [3,2]", "store lands after its lock has gone"),
    (LOCK + "* outage lapse; *;", "a1 write 0 0 1", "a1 write 0 0 1 = EIO",
     "write gets EIO without a cause"),
    (LOCK + "a1 truncate 0 4; a1 map 0 = 4; a1 open 1 g w,creat = 8; * full;",
     "a1 store 0 3; a1 msync 0 = ENOSPC; *; a1 write 1 0 1 = EIO", "*; a1 write 1 0 1 = EIO",
     "write gets EIO without a cause"),
    (WAL, "a1 query wal = [1]", "a1 query wal = []; a1 query wal = []", "commit wal is lost"),
    ("soft;" + LOCK + "b1 open 0 f rw = 7; * outage takeover death;",
     "+ 1; b1 lock 0 flock ex all wait = ETIMEDOUT; *; a1 write 0 0 1 = EIO",
     "b1 lock 0 flock ex all wait = ETIMEDOUT; *; a1 write 0 0 1 = EIO",
     "write gets EIO without a cause"),
    # Only a daemon can take a map away from its program.
    ("a1 connect lmdb off; a2 connect lmdb off; a2 begin lmdb; a2 commit lmdb;",
     "* outage stop crash; a1 query lmdb = []", "* outage stop; a1 query lmdb = []",
     "query lmdb has a wrong result"),
    (FILE + "a2 write 0 0 1; * outage stop crash;", "a1 read 0 = [1,1,2]",
     "a1 read 0 = [1,1]; a2 read 0 = [1,1,2]", "read has a wrong result"),
    (TAKEN, "a1 connect lmdb off; b1 connect lmdb off = SIGBUS",
     "c1 connect lmdb off; b1 connect lmdb off = SIGBUS",
     "connect lmdb gets SIGBUS without a cause"),
    (WAL + "a1 begin wal;", "a1 connect wal:2 off; a1 begin wal:2 = BUSY", "a1 commit wal = BUSY",
     "commit wal gets BUSY without a cause"),
    (WAL + "* outage full;", "a1 begin wal = SQLITE_FULL", "a1 begin wal = SIGBUS",
     "begin wal gets SIGBUS without a cause"),

    # An old read never covers a change.
    (REPLACED, "b1 open 0 f w,trunc = 8", "b1 open 0 f w,trunc = 7", "O_TRUNC has a wrong result"),
    (REPLACED + "b1 open 0 f w = 7; *;", "b1 write 0 0 1 = ESTALE", "b1 write 0 0 1",
     "write reaches a replaced file"),
    (REPLACED + "b1 open 0 f rw = 7; *;", "b1 lock 0 flock ex all try = ESTALE",
     "b1 lock 0 flock ex all try", "lock reaches a replaced file"),
    (CUT + "a2 write 0 0 1; b1 open 0 f w,trunc = 7; b1 close 0; *;", "a2 read 0 = []",
     "a2 read 0 = [2]", "read has a wrong result"),
    (CUT, "a2 stat g = ENOENT; b1 open 0 g w,creat = 8", "a2 unlink g; b1 open 0 g w,creat = 8",
     "unlink is lost"),
    ("strict;" + CUT + "a2 write 0 0 1;", "a1 read 0 = [1,1,2]", "a1 read 0 = [1,1]",
     "read has a wrong result"),
    (CUT + "a2 write 0 0 1;", "a1 read 0 = [1,1]", "a1 lock 0 flock ex all try; a1 read 0 = [1,1]",
     "read has a wrong result"),

    # ESTALE needs a path from the old copy that led elsewhere when the quorum returned.
    (CUT + "b1 open 0 f w = 7; *; + 9;" + REPLACE, "b1 write 0 0 1", "b1 write 0 0 1 = ESTALE",
     "write gets ESTALE without a cause"),
    (REPLACED + "*;", "a1 write 0 0 1", "a1 write 0 0 1 = ESTALE",
     "write gets ESTALE without a cause"),
    (REPLACED + "b1 open 0 f rw = 7; *;", "b1 read 0 = [1,1]", "b1 read 0 = ESTALE",
     "read gets ESTALE without a cause"),
    (FILE + "* outage old lapse;" + REPLACE, "b1 unlink f", "b1 unlink f = ESTALE",
     "unlink gets ESTALE without a cause"),
    (FILE + "* outage lapse;", "a2 unlink f; a1 read 0 = ESTALE",
     "a2 rename f g; a1 read 0 = ESTALE", "read gets ESTALE without a cause"),
    (CUT, "* death; b1 open 0 f w = 7; *; b1 write 0 0 1 = ESTALE",
     "b1 open 0 f w = 7; * death; *; b1 write 0 0 1 = ESTALE", "write gets ESTALE without a cause"),

    # A program does not overwrite what it knows only from an outage.
    (OLD_READ, "a1 read 0 = [1,1,2]; a1 write 0 0 1", "a1 write 0 0 1",
     "write follows an old read"),
    (OLD_READ + "b1 open 0 f w = 7;", "a1 write 0 0 1 = ESTALE", "b1 write 0 0 1 = ESTALE",
     "write gets ESTALE without a cause"),
    (CUT + "a2 write 0 0 1; a1 stat f = [7,2]; *;", "a1 unlink f = EBUSY", "b1 unlink f = EBUSY",
     "unlink gets EBUSY without a cause"),

    # A change that has waited through an outage does not land in newer data.
    (FILE + "a2 open 1 f rw = 7; * outage old cut;",
     "a1 write 0 0 1 & = EIO; a2 write 1 0 1; + 9; *; a2 read 1 = [3,1]",
     "a1 write 0 0 1 &; a2 write 1 0 1; + 9; *; a2 read 1 = [2,1]", "write lands in newer data"),
    (FILE + "* outage old cut; a1 rename f g &; a2 rename f g;",
     "a2 rename g f; + 9; *; a2 stat g = [7,2]",
     "a2 open 1 f w,creat = 8; + 9; *; a2 stat g = [8,0]",
     "rename lands in newer data"),
    (CUT, "a2 write 0 0 1; a1 write 0 0 1 = EIO", "a1 write 0 0 1 = EIO",
     "write gets EIO without a cause"),

    # Names and files have one order.
    (CUT + "a2 write 0 0 1; a2 rename f g;", "a1 stat g = [7,3]", "a1 stat g = [7,2]",
     "stat has a wrong result"),
    (CUT + "a2 unlink f; a2 write 0 0 1; a1 read 0 = [1,1,2];", "a1 stat f = ENOENT",
     "a1 open 1 f r = 7", "read has a wrong result"),
    (REPLACED + "b1 open 0 f w = 7; b1 write 0 0 1 = KILLED; *;", "a2 read 0 = [1,1]",
     "a2 read 0 = [2,1]", "read has a wrong result"),
    (CUT, "b1 open 0 f w,trunc = KILLED;" + REPLACE + "a2 read 0 = []",
     REPLACE + "b1 open 0 f w,trunc = KILLED; a2 read 0 = []", "read has a wrong result"),

    # Only a prompt first write is one step with its open.
    (EMPTIED + "a2 write 0 0 2;", "b1 write 0 0 1; a2 read 0 = [3]",
     "+ 9; b1 write 0 0 1; a2 read 0 = [3]", "read has a wrong result"),
    (EMPTIED + "a2 write 0 0 2;", "* outage freeze; + 9; *; b1 write 0 0 1; a2 read 0 = [3]",
     "* outage old; + 9; *; b1 write 0 0 1; a2 read 0 = [3]", "read has a wrong result"),
    (EMPTIED, "c1 open 1 f w,trunc = 7; b1 write 0 0 2; c1 write 1 0 1; a2 read 0 = [3]",
     "b1 open 1 f w,trunc = 7; b1 write 0 0 2; b1 write 1 0 1; a2 read 0 = [3]",
     "read has a wrong result"),
    (REFUSED + "a1 read 0 = [1,1]; a2 write 0 0 2; b1 write 0 0 1;", "a2 read 0 = [4,3]",
     "a2 read 0 = [4]", "read has a wrong result"),
    (REFUSED + "b1 write 0 0 1;", "a2 read 0 = [3]", "a2 read 0 = [3,1]",
     "read has a wrong result"),
    (EMPTIED + "* full;", "b1 write 0 0 1 = ENOSPC; b1 close 0; a2 read 0 = [1,1]",
     "+ 9; b1 write 0 0 1 = ENOSPC; b1 close 0; a2 read 0 = [1,1]", "read has a wrong result"),
    (EMPTIED, "a2 allocate 0 3; b1 close 0 = EIO", "a2 truncate 0 1; b1 close 0 = EIO",
     "close gets EIO without a cause"),

    # Until a truncation is committed, other nodes see the old content or the new one.
    (EMPTIED, "a2 read 0 = []", "a2 read 0 = [0,0]", "read has a wrong result"),
    (EMPTIED + "a2 write 0 0 1;", "a2 fstat 0 = 3", "a2 fstat 0 = 2", "fstat has a wrong result"),
    (EMPTIED + "a1 pause; b1 write 0 0 1 &;", "a2 read 0 = [2]", "a2 read 0 = [2,1]",
     "read has a wrong result"),
    (EMPTIED, "a2 read 0 = [1,1]; a2 read 0 = []", "a2 read 0 = []; a2 read 0 = [1,1]",
     "read has a wrong result"),
    (EMPTIED + "+ 9;", "a2 read 0 = []", "a2 read 0 = [1,1]", "read has a wrong result"),
    (EMPTIED, "a1 read 0 = []; b1 write 0 0 1", "a1 read 0 = [1,1]; b1 write 0 0 1",
     "read has a wrong result"),

    # Threads are rivals like processes, and an exec closes what it does not keep.
    (EMPTIED + "b1 worker open 1 f w,trunc = 7; b1 write 0 0 2;",
     "b1 worker write 1 0 1; a2 read 0 = [3]", "b1 write 1 0 1; a2 read 0 = [3]",
     "read has a wrong result"),
    (LOCK, "a1 exec; a2 lock 0 flock ex all try", "a1 exec 0; a2 lock 0 flock ex all try",
     "two conflicting locks are held"),

    # A new grant refreshes the maps of all files.
    (OUTDATED, "b1 load 1 0 = 2", PASSED_ON + "b1 load 1 0 = 2", "load has a wrong result"),
    (OUTDATED, TORN, PASSED_ON + TORN, "a record is torn"),

    # After any loss of a lock, a page needs a file that no other node has changed.
    (BESIDE + "a1 lock 0 flock ex all try; b1 store 1 0;" + TAKE,
     "a2 write 1 1 1; b1 msync 1 = EIO", "b1 msync 1 = EIO", "msync gets EIO without a cause"),
    (BESIDE + "a1 lock 0 flock ex all try; b1 store 1 0; a2 write 1 1 1;",
     TAKE + "b1 msync 1 = EIO", "* outage lapse; *; b1 msync 1 = EIO",
     "msync gets EIO without a cause"),
    (BESIDE + "a1 lock 0 flock ex all try; b1 fork; b1 exit;", TAKE + "k1 load 1 0 = SIGBUS",
     "* outage lapse; *; k1 load 1 0 = SIGBUS", "load gets SIGBUS without a cause"),

    # Those that have the descriptor are fenced, and so are the descendants of the holder.
    (FORKED + TAKE, "k1 write 1 0 1 = EIO", "k1 write 1 0 1",
     "write lands after its lock has gone"),
    (FORKED + TAKE + "k1 exec 1;", "a1 exit; k1 write 1 0 1", "k1 write 1 0 1",
     "write lands after its lock has gone"),
    (FORKED + TAKE + "a1 exit;", "k1 write 1 0 1 = EIO", "k1 exec 1; k1 write 1 0 1 = EIO",
     "write gets EIO without a cause"),
    (FORKED + TAKE + "a1 exit;", "k1 close 0; k1 write 1 0 1; k1 write 1 0 1",
     "k1 write 1 0 1; k1 write 1 0 1", "several changes land after their lock has gone"),
    (FORKED + TAKE + "a1 exit; b1 open 0 f rw = 7;", "b1 dup 0 1; b1 unlink g = EIO",
     "b1 unlink g = EIO", "unlink gets EIO without a cause"),

    # A shared lock of a read-only descriptor outlives the replacement of its file.
    (FILE, "b1 open 0 f rw = 7;" + SHARED, "b1 open 0 f r = 7;" + SHARED,
     "unlink gets EIO without a cause"),

    # After a takeover, a page neither undoes a write of its own node nor fails because of it.
    (MAP + "* outage takeover; *;", "a2 write 0 1 1; a1 msync 0 = EIO",
     "a1 write 0 1 1; a1 msync 0 = EIO", "msync gets EIO without a cause"),
    (MAP + "* outage takeover; a1 write 0 1 1; *; a1 msync 0;", "a2 read 0 = [2,3]",
     "a2 read 0 = [2,1]", "read has a wrong result"),

    # The mark of a failed write-back ends with the last handle that could store.
    (FILE + "a1 truncate 0 3; a1 map 0 = 3; * full; a1 store 0 2; a1 msync 0 = ENOSPC; *;",
     "b1 open 0 f rw = 7; a1 exit;" + RESTART, "b1 open 0 f r = 7; a1 exit;" + RESTART,
     "load gets SIGBUS without a cause"),

    # EINTR needs a signal, and means that nothing happened.
    (FILE + "a1 unlink f & = EINTR;", "a1 signal", "a2 signal",
     "unlink gets EINTR without a cause"),
    (FILE + "a1 write 0 0 1 & = EINTR; a1 signal;", "a2 read 0 = [1,1]", "a2 read 0 = [2,1]",
     "read has a wrong result"),
]


def make_call(number: int, now: float, process: Process, line: str, earlier: list[Call]) -> Call:
    text, _, result = line.partition(" = ")
    words = text.rstrip("&").split()
    thread = words.pop(0) if words[0] in THREADS else ""
    call = Call(number, process, tuple(words), begin=now, thread=thread,
                records=[] if "torn" in words else [0],
                end=END - 1 if "&" in text else now + 0.02)
    call.value = 1 + sum(c.verb in ("write", "store", "commit") for c in earlier)
    if result[:1].isalpha():
        call.error = result
    elif result:
        call.result = json.loads(result)
    if call.verb == "open" and not call.error:
        call.description, call.inode = number, call.result
    for other in earlier:
        slot = {"open": other.words[1:2], "dup": other.words[2:3]}.get(other.verb)
        if other.process in (process, process.parent) and slot == call.words[1:2]:
            call.description, call.inode = other.description, other.inode
    return call


def findings_of(story: str) -> list[str]:
    """The calls of z read the final tree. "soft" sets the mounts, and "strict" the reads."""
    processes: dict[str, Process] = {}
    calls: list[Call] = []
    episodes: list[Episode] = []
    now, reads, is_hard = 0.0, "fresh", True
    for number, line in enumerate(story.split(";"), 1):
        name, _, rest = line.strip().partition(" ")
        now += 0.04
        if name == "strict":
            reads = name
        elif name == "soft":
            is_hard = False
        elif name == "+":
            now += float(rest) * SLOW
        elif name != "*":
            process = processes.setdefault(name, Process(name, int(name[1])))
            calls.append(make_call(number, now, process, rest, calls))
            if rest == "fork":
                calls[-1].result = processes["k1"] = Process("k1", 1, process)
        elif rest:
            episodes.append(Episode(now, facts={(fact, 1) for fact in rest.split()}))
        else:
            episodes[-1].end = now
    quiet = min((call.begin for call in calls if call.process.name[0] == "z"), default=END) - 0.01
    calls += [Call(0, process, ("exit",), begin=END, end=END) for process in processes.values()]
    history = History("p0", is_hard, reads, calls, episodes, {1: "", 2: "", 3: ""}, quiet)
    return [finding.kind for finding in judge(history, Counter())]


def main() -> int:
    complaints = []
    for common, right, wrong, kind in CASES:
        for story, expected in ((common + right, []), (common + wrong, [kind])):
            if (found := findings_of(story)) != expected:
                complaints.append(f"{story}: expected {expected}, got {found}")
    pages = Path(__file__).parents[3].glob("man/*.7")
    manual = "\n".join(" ".join(page.read_text().split()) for page in pages)
    complaints += [f'the manual no longer grants the excuse "{name}": {words}'
                   for name, words in EXCUSES.items() if words not in manual]
    for complaint in complaints:
        print("FAILED:", complaint)
    return len(complaints)


if __name__ == "__main__":
    sys.exit(main())
