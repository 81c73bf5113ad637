# SPDX-License-Identifier: Apache-2.0
"""watch_file.py MOUNT GUARD UPGRADE... - the calls on .raftfs/events, for watch.sh."""
import concurrent.futures
import os
import select
import signal
import subprocess
import sys
import unittest

mount, guard, *upgrade = sys.argv[1:]
raises = unittest.TestCase().assertRaises
os.chdir(mount)


def events(flags=0):
    return os.open(".raftfs/events", os.O_RDONLY | flags)


def expect(line, path):
    assert line.split(b" ", 2)[2] == b"n1 0 python3 create " + path + b"\n", line


def is_ready(fd, seconds=0):
    return select.select([fd], [], [], seconds)[0] == [fd]


def poll_tells_whether_a_read_would_wait():
    fd = events(os.O_NONBLOCK)
    assert not is_ready(fd)
    raises(BlockingIOError, os.read, fd, 1000)
    os.mknod("one")
    assert is_ready(fd)
    expect(os.read(fd, 1000), b"/one")
    assert not is_ready(fd)
    assert is_ready(os.open("one", os.O_RDONLY))


def a_signal_ends_a_read():
    fd = events()
    signal.signal(signal.SIGALRM, signal.default_int_handler)
    with raises(KeyboardInterrupt):
        signal.setitimer(signal.ITIMER_REAL, 0.1)
        os.read(fd, 1000)


def cp_follows_the_events():
    """It would seek in a file that has fewer blocks than its size needs."""
    with subprocess.Popen(["cp", ".raftfs/events", "/dev/stdout"], stdout=subprocess.PIPE) as cp:
        while not is_ready(cp.stdout, 0.05):
            os.utime("one")
        line = cp.stdout.readline()
        cp.kill()
    assert line.endswith(b" attrib /one\n"), line


def kill():
    daemon = subprocess.check_output(["pgrep", "--oldest", "--parent", guard, "-x", "raftfs"])
    os.kill(int(daemon), signal.SIGKILL)


def readers_outlive_the_daemon(name, replace):
    split = events()
    os.mknod(name + b"-before")
    half = os.read(split, 33)
    poller = select.epoll()
    poller.register(events(), select.EPOLLIN | select.EPOLLET)
    read = concurrent.futures.ThreadPoolExecutor().submit(os.read, events(), 1000)
    replace()
    expect(half + os.read(split, 1000), b"/" + name + b"-before")
    os.mknod(name)
    expect(read.result(), b"/" + name)
    assert poller.poll()


def a_slow_reader_is_told_of_its_loss():
    """Long paths and many names fill the journal with few entries."""
    fd = events()
    deep = "/".join(["d" * 250] * 15)
    os.makedirs(deep)
    for i in range(15):
        os.link("one", f"{deep}/{i}")
    for _ in range(320):
        os.utime("one")
    raises(BrokenPipeError, os.read, fd, 1000)
    os.mknod("after")
    expect(os.read(fd, 1000), b"/after")


poll_tells_whether_a_read_would_wait()
a_signal_ends_a_read()
cp_follows_the_events()
readers_outlive_the_daemon(b"upgraded", lambda: subprocess.run(upgrade, check=True))
readers_outlive_the_daemon(b"killed", kill)
a_slow_reader_is_told_of_its_loss()
