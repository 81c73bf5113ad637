# SPDX-License-Identifier: Apache-2.0
"""Stop processes as a debugger does, so that SIGCONT does not continue them.

A keeper of `raftfsctl run` has a timer that sends it SIGCONT. On a paused machine no
timer expires, so a test that pauses one needs this for the keeper.
"""
import ctypes
import os
from contextlib import contextmanager

PTRACE_DETACH, PTRACE_SEIZE, PTRACE_INTERRUPT = 17, 0x4206, 0x4207
ptrace = ctypes.CDLL(None, use_errno=True).ptrace
ptrace.argtypes = [ctypes.c_long] * 4


@contextmanager
def traced(pid):
    """The process has one thread. A SIGSTOP stays in force afterwards, unless a SIGCONT
    has followed it."""
    if ptrace(PTRACE_SEIZE, pid, 0, 0) != 0:
        raise OSError(ctypes.get_errno(), f"cannot trace process {pid}")
    try:
        ptrace(PTRACE_INTERRUPT, pid, 0, 0)
        os.waitpid(pid, 0)
        yield
    finally:
        ptrace(PTRACE_DETACH, pid, 0, 0)
