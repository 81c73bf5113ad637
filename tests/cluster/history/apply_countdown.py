# SPDX-License-Identifier: Apache-2.0
"""The cases of apply_countdown.sh. Arguments: RAFTFSCTL OPTION...

All cases run at once, each on a terminal and a directory of its own, so the test waits for
the countdown only once.
"""
import os
import select
import shlex
import signal
import subprocess
import sys
import termios
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from deadline import DEADLINE

CTL = sys.argv[1:]
CTRL_C, CTRL_D, CTRL_U, CTRL_Z, BACKSPACE = "\x03", "\x04", "\x15", "\x1a", "\x7f"
QUESTION = "Continue? [y/N] "


def ctl(*words: str) -> str:
    return subprocess.check_output([*CTL, *words], text=True, timeout=DEADLINE)


class Session:
    """A line of bash on a new terminal. APPLY and RESTORE in it remove a large file."""

    def __init__(self, path: str, line: str) -> None:
        self.path = path
        self.shown = ""
        ctl("apply", "empty", path)
        version = ctl("apply", "full", path).split()[-1]
        line = line.replace("APPLY", shlex.join([*CTL, "apply", "empty", path]))
        line = line.replace("RESTORE", shlex.join([*CTL, "restore", version]))
        master, self.slave = os.openpty()
        self.master = open(master, "r+b", buffering=0)
        self.mode = termios.tcgetattr(master)
        self.began = time.monotonic()
        self.process = subprocess.Popen(
            ["env", "--default-signal", "setsid", "--ctty", "bash", "-c", line],
            stdin=self.slave, stdout=self.slave, stderr=self.slave)

    def type(self, keys: str) -> None:
        self.master.write(keys.encode())

    def shows(self, text: str) -> None:
        while text not in self.shown:
            assert select.select([self.master], [], [], DEADLINE)[0], f"no {text!r}"
            self.shown += os.read(self.master.fileno(), 4096).decode()

    def outlasts_the_countdown(self) -> None:
        time.sleep(17)
        assert self.process.poll() is None, "it has not waited"

    def exits(self, code: int) -> None:
        assert self.process.wait(DEADLINE) == code, f"exit code {self.process.poll()}"
        assert ctl("ls", self.path) == ("" if code == 0 else "large\n"), "wrong content"
        assert self.master.closed or termios.tcgetattr(self.master) == self.mode, "wrong mode"


Case = Callable[[Session], None]


def goes_ahead_after_the_countdown(s: Session) -> None:
    s.shows("Going ahead in  1 s")
    s.exits(0)
    assert time.monotonic() - s.began >= 15, "it has not waited"


def goes_ahead_at_once(s: Session) -> None:
    s.shows("ed " + s.path)  # Replaced or Restored
    s.exits(0)
    assert "in  1 s" not in s.shown, "it has waited"


def waits_after(key: str) -> Case:
    def case(s: Session) -> None:
        s.shows(QUESTION)
        s.type(key)
        s.outlasts_the_countdown()
        s.type("y\r")
        s.exits(0)
    return case


def exits_after(keys: str, code: int) -> Case:
    def case(s: Session) -> None:
        s.shows("in 14 s")
        s.type(keys)
        s.exits(code)
    return case


def refuses(s: Session) -> None:
    s.shows("nothing was changed")
    s.exits(1)


def refuses_after_a_hang_up(s: Session) -> None:
    s.shows(QUESTION)
    s.master.close()
    s.exits(1)


CASES: list[tuple[str, Case]] = [
    ("exec APPLY", goes_ahead_after_the_countdown),
    ("exec RESTORE </dev/null", goes_ahead_after_the_countdown),
    ("script -qec 'exec APPLY' /dev/null </dev/null", goes_ahead_after_the_countdown),
    ("exec plain/sudo --foreground $DEADLINE APPLY", goes_ahead_after_the_countdown),
    ("exec pty/sudo -qec 'exec APPLY' /dev/null", goes_ahead_after_the_countdown),
    ("echo y | script -qec 'exec APPLY' /dev/null", goes_ahead_at_once),
    ("echo n | script -qec 'exec APPLY' /dev/null", refuses),
    ("exec APPLY", waits_after(" ")),
    ("exec APPLY", waits_after(CTRL_Z)),
    ("exec APPLY", exits_after("Yes\r", 0)),
    ("exec APPLY", exits_after("no" + CTRL_U + BACKSPACE + "y\r", 0)),
    ("exec APPLY", exits_after("y" + BACKSPACE + "\r", 1)),
    ("exec APPLY", exits_after("y" * 1000 + "\r", 1)),
    ("exec APPLY", exits_after("y" + CTRL_D, 1)),
    ("exec APPLY", exits_after("\r", 1)),
    ("exec APPLY", exits_after(CTRL_D, 1)),
    ("exec APPLY", exits_after(CTRL_C, -signal.SIGINT)),
    ("trap '' INT; exec APPLY", exits_after(CTRL_C, 1)),
    ("trap '' HUP; exec APPLY", refuses_after_a_hang_up),
    ("set -m; APPLY; exit $?", waits_after("")),
    ("set -m; pty/sudo -qec 'exec APPLY' /dev/null; exit $?", waits_after("")),
    ("set -m; RAFTFS_YES=0 APPLY; exit $?", waits_after("")),
    ("set -m; RAFTFS_YES=1 APPLY; exit $?", goes_ahead_at_once),
    ("RAFTFS_YES=1 exec RESTORE", goes_ahead_at_once),
]


def passes(number: int, session: Session) -> bool:
    line, case = CASES[number]
    try:
        case(session)
    except (AssertionError, subprocess.SubprocessError) as error:
        print(f"FAILED: case {number}, {line}: {error}; the terminal has {session.shown!r}")
        return False
    finally:
        session.process.kill()
    return True


def main() -> None:
    Path("empty").mkdir()
    Path("full").mkdir()
    Path("full/large").write_bytes(b"x" * (2**20 + 1))
    with ThreadPoolExecutor(len(CASES)) as pool:
        results = [pool.submit(passes, number, Session(f"/app{number}", line))
                   for number, (line, _) in enumerate(CASES)]
    sys.exit(0 if all(result.result() for result in results) else 1)


main()
