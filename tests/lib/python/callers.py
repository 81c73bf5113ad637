# SPDX-License-Identifier: Apache-2.0
"""Users who run raftfsctl and other programs, for the cases of cases.py."""
import os
import re
import subprocess
from contextlib import contextmanager

from cases import CLUSTER, DIRECTORIES, Wrong, run, run_directly

RAFTFSCTL = os.environ["RAFTFSCTL"]


def expect(what, got, wanted):
    if got != wanted:
        raise Wrong(f"{what}: got {got!r}, not {wanted!r}")


class Caller:
    def __init__(self, name, *prefix):
        self.name, self.prefix = name, prefix

    def __str__(self):
        return self.name

    def words(self, *command):
        return [*self.prefix, *map(str, command)]

    def attempt(self, *command):
        return run_directly(self.words(*command))

    def ctl(self, *words, code=0, says=""):
        """Return all output. The exit code must be `code`, unless that is None."""
        done = self.attempt(RAFTFSCTL, *words)
        output = done.stdout + done.stderr
        if code not in (None, done.returncode) or not re.search(says, output):
            raise Wrong(f"{self}: {' '.join(map(str, words))}: exit code {done.returncode}, "
                        f"expected {code} and {says!r}: {output}")
        return output

    @contextmanager
    def started(self, *command):
        with subprocess.Popen(self.words(*command), stdin=subprocess.DEVNULL, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
            try:
                yield process
            finally:
                process.kill()


def user(name, uid, groups="", *more):
    return Caller(name, "setpriv", f"--reuid={uid}", f"--regid={uid}",
                  f"--groups={groups}" if groups else "--clear-groups", *more)


ROOT = Caller("root")
ALICE = user("alice", 1234)
BOB = user("bob", 1235, "2000")
# It has the number of alice outside its user namespace.
NESTED_ROOT = user("nested root", 1234, "", "unshare", "--map-root-user")
WEAK_ROOT = Caller("root without capabilities", "setpriv", "--bounding-set=-all",
                   "--inh-caps=-all", "--clear-groups")
CONTAINER_ROOT = Caller("root of a container", "setpriv", "--bounding-set=-sys_admin",
                        "--inh-caps=-all")


def shell(directory, script):
    """Run it as root."""
    return run("sh", "-ec", f'cd "$0"\n{script}', directory)


@contextmanager
def bound(source, options="rw", place=None):
    """Yield a bind mount. The script must have a mount namespace of its own."""
    if place is None:
        place = CLUSTER / f"volume.{next(DIRECTORIES).suffix[1:]}"
        if source.is_dir():
            place.mkdir()
        else:
            place.touch()
    run("mount", "--bind", "--options", options, source, place)
    try:
        yield place
    finally:
        run("umount", "--lazy", place)
