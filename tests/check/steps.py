# SPDX-License-Identifier: Apache-2.0
"""The cases of steps.sh, which types commands on a pseudo-terminal."""
import os
import pty
import re
import select
import signal
import subprocess
import sys
import termios
import time
from pathlib import Path

DEADLINE = int(os.environ["DEADLINE"])
COLUMNS = 60
BUILT = r"Building raftfs: done in \d+ s"
PASSING = "echo ok one; echo 'skipped: no disk'; echo '    two'; echo '1 passed, 0 failed'"
ENDLESS = "trap 'touch cleared; exit 1' INT TERM; echo begun; while :; do sleep 0.1; done"


class Terminal:
    def __init__(self, command: str, **variables: str) -> None:
        self.command, self.output = command, ""
        self.pid, self.fd = pty.fork()
        if self.pid == 0:
            signal.signal(signal.SIGINT, signal.SIG_DFL)
            termios.tcsetwinsize(0, (24, COLUMNS))
            os.execvpe("bash", ["bash", "-c", command], os.environ | variables)

    def fail(self, reason: str) -> None:
        sys.exit(f"FAILED: {self.command}: {reason}. The screen:\n{self.screen()}")

    def read(self, end: float) -> bool:
        """Return false at the end of the output."""
        if not select.select([self.fd], [], [], max(0, end - time.monotonic()))[0]:
            os.killpg(self.pid, signal.SIGKILL)
            self.fail("it hangs")
        try:
            self.output += os.read(self.fd, 65536).decode(errors="replace")
        except OSError:
            return False
        return True

    def screen(self) -> str:
        """Return what stays visible after each carriage return has been obeyed."""
        lines = []
        for written in self.output.split("\n"):
            line = ""
            for part in written.split("\r"):
                line = part + line[len(part):]
            lines.append(line.rstrip())
        return "\n".join(lines).strip()

    def shows(self, pattern: str) -> None:
        end = time.monotonic() + DEADLINE
        while not re.search(pattern, self.screen()):
            if not self.read(end):
                self.fail(f"it never shows {pattern}")

    def type(self, keys: str) -> None:
        os.write(self.fd, keys.encode())

    def ends(self, code: int, *lines: str) -> None:
        """The patterns must match the whole screen."""
        end = time.monotonic() + DEADLINE
        while self.read(end):
            pass
        found = os.waitstatus_to_exitcode(os.waitpid(self.pid, 0)[1])
        os.close(self.fd)
        if found != code:
            self.fail(f"it exits with {found}")
        if not re.fullmatch("\n".join(lines), self.screen()):
            self.fail(f"it does not show {lines}")


def each_step_is_one_line() -> None:
    Terminal("make demo").ends(0, BUILT, "the demo")
    Terminal("make -j2 install DESTDIR=to").ends(
        0, BUILT, r"Installing into to/usr/local: done in \d+ s")
    assert Path("to/usr/local/bin/raftfs").exists()
    Terminal("make test", TESTS_DO=PASSING).ends(
        0, BUILT, r"Running the tests: done in \d+ s", "skipped: no disk", "    two",
        "1 passed, 0 failed")
    assert not list(Path().glob("raftfs-step.*"))


def a_failure_shows_all_output() -> None:
    Terminal("make test", TESTS_DO="seq 100; echo why >&2; exit 3").ends(
        2, BUILT, r"Running the tests: failed after \d+ s", *map(str, range(1, 101)), "why",
        "make: .* Error 3")
    Path("base/wrong.c").write_text("wrong\n")
    Terminal("make install DESTDIR=not").ends(
        2, r"Building raftfs: failed after \d+ s", "CC base/wrong.c", "(?s:.*error.*)")
    Path("base/wrong.c").unlink()
    assert not Path("not").exists()


def verbose_and_dry_runs_hide_nothing() -> None:
    Path("fs/cli/raftfsctl.c").touch()
    Terminal("make -n install DESTDIR=not").ends(0, "(?s:.* -std=c23 .*install.sh install build)")
    assert not Path("not").exists()
    Terminal("make install V=1 DESTDIR=to").ends(0, "(?s:.* -std=c23 .*)",
                                                 "to/usr/local/bin/raftfs", "(?s:.*)")
    Terminal("make test V=1", TESTS_DO=PASSING).ends(0, "ok one", "(?s:.*)")


def a_pipe_gets_the_plain_output() -> None:
    plain = "ok one\nskipped: no disk\n    two\n1 passed, 0 failed"
    Terminal("make test | cat", TESTS_DO=PASSING).ends(0, plain)
    # A make on a terminal tells that to all programs below it.
    said = subprocess.check_output(["make", "test"], text=True, env=os.environ | {
        "TESTS_DO": PASSING, "MAKE_TERMOUT": "/dev/tty"})
    assert said.endswith(plain + "\n") and "\r" not in said, said


def a_long_step_shows_that_it_is_alive() -> None:
    terminal = Terminal("make test", TESTS_DO=f"echo {'x' * 200}; read -r")
    terminal.shows(r"Running the tests: [1-9]\d* s  x+$")
    assert len(terminal.screen().splitlines()[-1]) < COLUMNS
    terminal.type("\n")
    terminal.ends(0, "(?s:.*)", r"Running the tests: done in \d+ s")


def signals_end_the_command_and_wait_for_it() -> None:
    for number in signal.SIGINT, signal.SIGTERM:
        terminal = Terminal("exec make test", TESTS_DO=ENDLESS)
        terminal.shows("begun")
        if number == signal.SIGINT:
            terminal.type("\x03")
        else:
            os.kill(terminal.pid, number)
        terminal.ends(-number, BUILT, "Running the tests: interrupted; the output is in .*",
                      "make: .*")
        Path("cleared").unlink()


def type_passwords(terminal: Terminal, count: int) -> None:
    for typed in range(count):
        terminal.shows(rf"(?s)(password: \? secret.*){{{typed}}}password: \?$")
        terminal.type("secret\n")


def sudo_can_ask_for_a_password() -> None:
    asked = r"password: \? secret"
    start = ["deps.sh: to be installed: procps", asked, asked]
    terminal = Terminal("make demo", MISSING="procps")
    type_passwords(terminal, 3)
    terminal.ends(0, *start, r"Updating the package lists: done in \d+ s", asked,
                  r"Installing packages: done in \d+ s", BUILT, "the demo")
    # As if only the terminal that sudo has made had got a Ctrl-C.
    terminal = Terminal("make demo", MISSING="procps", APT_DOES="kill -INT $PPID")
    type_passwords(terminal, 2)
    terminal.ends(2, *start, "Updating the package lists: interrupted.*", "make: .* Error 130")


for case in (each_step_is_one_line, a_failure_shows_all_output, verbose_and_dry_runs_hide_nothing,
             a_pipe_gets_the_plain_output, a_long_step_shows_that_it_is_alive,
             signals_end_the_command_and_wait_for_it, sudo_can_ask_for_a_password):
    case()
    print("ok", case.__name__, flush=True)
