# SPDX-License-Identifier: Apache-2.0
"""Readers never see a part of a `raftfsctl apply`, nor old content after it.

Part of apply.sh. Arguments: RAFTFSCTL DATA SCRATCH MOUNT...
Each file of version n has n bytes, so stat(2) alone tells the version. The kernel
answers that from its caches.
"""
import multiprocessing
import os
import subprocess
import sys
import tempfile
from pathlib import Path

RAFTFSCTL, DATA, SCRATCH = sys.argv[1:4]
DIRECTORIES = [f"{mount}/live" for mount in sys.argv[4:]]
VERSIONS = 80 if os.environ.get("LONG") else 15


def apply(version, names):
    with tempfile.TemporaryDirectory(dir=SCRATCH) as directory:
        Path(directory, "sub").mkdir()
        for name in ["a", "b", "sub/a", "sub/b", *names]:
            Path(directory, name).write_text("x" * version)
        subprocess.run([RAFTFSCTL, "--data", DATA, "apply", directory, "/live"], check=True)


def an_open_file_stays_and_an_open_directory_follows(directory):
    names = ["gone"]
    apply(1, names)
    unread = os.scandir(directory)
    sub = os.open(f"{directory}/sub", os.O_RDONLY)
    file = os.open(f"{directory}/a", os.O_RDONLY)
    apply(2, ["new"])
    os.stat(f"{directory}/new")  # unlike an open listing, this waits for the change
    assert sorted(e.name for e in unread) == ["a", "b", "new", "sub"]
    assert not any(os.path.exists(f"{directory}/{name}") for name in names)
    assert os.stat(f"{directory}/sub/b").st_size == 2
    assert os.stat("b", dir_fd=sub).st_size == 2
    assert os.read(file, 9) == b"x"


def read(directory, seen, start):
    """seen: the newest version that was applied or that any reader has found."""
    start.wait()
    while seen.value < VERSIONS:
        for name in ["a", "b", "sub/a"] * 30:
            least = seen.value
            found = os.stat(f"{directory}/{name}").st_size
            assert found >= least, f"{directory}/{name}: version {found} after {least}"
            with seen.get_lock():
                seen.value = max(seen.value, found)
            os.path.exists(f"{directory}/since{found + 1}")  # is cached as absent
            os.stat(f"{directory}/since{found}")
        names = os.listdir(directory)
        assert f"last{len(names) - 4}" in names, f"{directory}: a mixed listing: {names}"


def versions_never_go_back():
    def publish(version):
        apply(version, [f"last{version}", *(f"since{n + 1}" for n in range(version))])
        seen.value = version

    processes = multiprocessing.get_context("fork")
    seen, start = processes.Value("i"), processes.Barrier(len(DIRECTORIES) + 1)
    readers = [processes.Process(target=read, args=(f, seen, start), daemon=True)
               for f in DIRECTORIES]
    publish(1)
    for reader in readers:
        reader.start()
    start.wait()
    for version in range(2, VERSIONS + 1):
        publish(version)
    for reader in readers:
        reader.join()
        assert reader.exitcode == 0


an_open_file_stays_and_an_open_directory_follows(DIRECTORIES[0])
versions_never_go_back()
