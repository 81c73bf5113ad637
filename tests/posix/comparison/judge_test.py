# SPDX-License-Identifier: Apache-2.0
"""The judge accepts each exception only within its bounds.

A local directory stands in for the mounts. In a story, "A => B" is a step A for which they do B
instead, and "A => ERRNO" is one that fails. Each step takes two seconds.
"""
import os
import sys

import local
from cluster import MOUNTS, Trouble
from judge import Judge
from mounted import Record
from story import FAILURES, Event, Result, Step

CUT = [Trouble("outage", 1, 0), Trouble("cut", 1, 0)]
OLD_READ = "2r rename a b EXCHANGE; 1r stat a/f => 1r stat b/f"
OLD_OPEN = "2r rename a b EXCHANGE; 1r open d1 a/f RDWR => 1r open d1 b/f RDWR; 1r read d1 9"
OLD_TOUCH = ("2r unlink a/f; 1r open d1 a/f RDWR|CREAT => 1r open d1 b/f RDWR; "
             "1r access a/f => 1r access b/f")
EXCHANGED = "1r changes echo x >a/h; 2r rename a b EXCHANGE"
UNLESS_IT_EXISTS = "1r edits dash -ec '[ -e a/h ] || echo w >a/h'"
OPEN = "1r open d1 a/f RDWR|APPEND"


def begun(between: str, read: str = "read d1 99", flags: str = "RDONLY", first: str = "read d1 1",
          before: str = "") -> str:
    """a/f has 20 bytes. The mounts read them through d1 from a file that nobody changes."""
    return (f"1r changes cp a/f old; {before}1r open d1 a/f {flags} => 1r open d1 old {flags}; "
            f"1r {first}; {between}; 1r {read}")


SET = "2r changes echo some-value-that-is-longer >a/f"
GROW = "1r truncate a/f {0}; 1r truncate old {0}; "
CASES: list[tuple[bool, list[Trouble], str]] = [
    (True, CUT, OLD_READ),
    (False, [], OLD_READ),
    (True, CUT, OLD_TOUCH),
    (False, [], OLD_TOUCH),
    (True, [], f"{OPEN}; 2r chown a/f 0 0; 1r chmod d1 0 => 1u chmod a/g 0"),
    (False, [], f"{OPEN}; 2r chown b/f 0 0; 1r chmod d1 0 => 1u chmod a/g 0"),
    (False, [], f"{OPEN}; 2r chown a/f 0 0; 1r stat d1; 1r chmod d1 0 => 1u chmod a/g 0"),
    (False, [], f"2r chown a/f 0 0; {OPEN}; 1r chmod d1 0 => 1u chmod a/g 0"),
    (False, CUT, "2r rename a b EXCHANGE; 1r mkdir c; 1r stat a/f => 1r stat b/f"),
    (False, CUT, "2r rename a b EXCHANGE; 1r stat a/f => 1r stat b/g"),
    (False, CUT, "2r rename a b EXCHANGE; 1r chmod a/f 0 => 1r chmod b/f 0"),
    (True, CUT, f"{OLD_OPEN}; 1r write d1 x 1 => ESTALE"),
    (False, CUT, f"{OLD_OPEN}; 1r write d1 x 1"),
    (False, CUT, f"2r unlink b/f; {OPEN}; 1r write d1 x 1 => ESTALE"),
    (True, CUT, f"{SET}; 1r edits sed -i 1d a/f => ESTALE"),
    (False, CUT, "1r edits sed -i 1d a/f => ESTALE"),
    (False, CUT, f"{SET}; 1r edits sed -i s/^/x/ a/f => 1r changes sed s/^/x/ b/f >a/f"),
    (True, CUT, f"{EXCHANGED}; {UNLESS_IT_EXISTS} => 1r changes true"),
    (False, [], f"{EXCHANGED}; {UNLESS_IT_EXISTS} => 1r changes true"),
    (False, CUT, f"2r rename a b EXCHANGE; {UNLESS_IT_EXISTS} => 1r changes true"),
    (False, CUT, f"{EXCHANGED}; {UNLESS_IT_EXISTS} => 1r changes echo w >b/h"),
    (True, CUT, f"{SET}; 1r truncate a/f 1 => EIO"),
    (False, [], f"{SET}; 1r truncate a/f 1 => EIO"),
    (True, CUT, f"2r unlink l; 1r access l; {OPEN}; 1r write d1 x 1 => ESTALE"),
    (False, CUT, f"2r unlink l; 1u access l; {OPEN}; 1r write d1 x 1 => ESTALE"),
    (False, CUT, f"2r unlink b/f; 1r access b/f; {OPEN}; 1r write d1 x 1 => ESTALE"),
    (False, CUT, f"{OPEN}; 1r! write d1 x 2 => 1r write d1 x 2, 1r write d1 x 2"),
    (False, CUT, f"{OPEN}; 1r! write d1 x 2 => 1r write d1 x 2, EINTR"),
    (False, CUT, "1r mkdir c => ETIMEDOUT"),
    (MOUNTS == "soft", CUT, "1r stat a; 1r stat a; 1r mkdir c => 1r mkdir c, ETIMEDOUT"),
    (False, CUT, "1r stat a; 1r stat a; 1r mkdir c => 1r mkdir c, EROFS"),
    (False, [], "1r stat a; 1r stat a; 1r mkdir c => EROFS"),
    (True, [], f"1r open d1 a/f RDONLY; 1r read d1 4; {SET}; 1r read d1 99"),
    (True, [], begun(SET) + "; 1r lseek d1 0 CUR; 1r read d1 9"),
    (False, [], begun(SET) + "; 1r read d1 9; 1r read d1 9"),  # after the end of the file
    (False, [], begun(SET, "read d1 99 => 1r read d1 9")),
    (False, [], begun(SET, flags="RDWR")),
    (True, [], begun(SET, before=GROW.format(65536))),
    (False, [], begun(SET, before=GROW.format(65537))),
    (True, [], begun(SET, "pread d1 9 1", first="pread d1 1 0")),
    (True, [], begun(SET, first="read d1 99")),
    (False, [], begun(SET, first="read d1 4")),
    (False, [], begun(SET, "pread d1 9 2", first="pread d1 1 1")),
    (False, [], begun(SET, "pread d1 9 5")),
    (False, [], begun(SET, "pread d1 9 0")),
    (False, [], begun(f"1r lseek d1 1 SET; {SET}", first="read d1 99")),
    (True, [], begun("2r open d2 a/f WRONLY|TRUNC; 2r write d2 x 30")),
    (False, [], begun("2r open d2 a/f WRONLY; 2r write d2 x 30")),
    (False, [], begun("2r changes echo some-value-that-is-longer 1<>a/f")),
    (True, [], begun(f"2r changes echo x 1<>a/f; 1r read d1 99; {SET}", first="read d1 4")),
    (False, [], begun("2r truncate a/f 2")),
    (False, [], begun("2r truncate a/f 0")),
    (True, [], begun("2r changes printf 'b%30s' >a/f")),
    (False, [], begun("2r changes printf 'a%30s' >a/f")),  # It begins with what was read.
    (True, [], begun(f"{SET}; 1u open d2 a/g RDONLY; 1u flock d2 SH")),
    (False, [], begun(f"{SET}; 1r open d2 a/g RDONLY; 1r flock d2 SH")),
    (False, [], begun(f"{SET}; 1r flock d1 SH")),
    (False, [], begun(f"{SET}; 1r pause 150")),
    (True, [Trouble("outage", 1, 0)], begun(f"{SET}; 1r mkdir c; 1r pause 150")),
]


def record(story: str) -> Record:
    lines = [line.split(" => ") for line in story.split("; ")]
    done = [[Step(text) for text in line[-1].split(", ") if text not in FAILURES] for line in lines]
    outcomes, tree = local.play(sum(done, []))
    events = []
    for index, (line, steps) in enumerate(zip(lines, done)):
        failures = FAILURES.keys() & line[-1].split(", ")
        result = Result("", *failures) if failures else outcomes[steps[-1]].result
        events.append(Event(Step(line[0]), result, 2 * index, 2 * index + 2, failures, []))
    return Record(events, {1: tree})


if __name__ == "__main__":
    os.umask(0)
    for is_allowed, troubles, story in CASES:
        verdict = Judge(record(story), troubles).decide()
        if is_allowed == bool(verdict.difference):
            sys.exit(f"FAILED: the judge is wrong about: {story}\n{verdict}")
