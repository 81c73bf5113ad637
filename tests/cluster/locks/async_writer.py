# SPDX-License-Identifier: Apache-2.0
"""async_writer.py FILE - a puppet (puppet.sh) that writes FILE.data under a lock on FILE.

  lock     take the lock, and write "old"
  submit   have a thread begin to write "new" with Linux AIO, and exit
  result   wait for that write
"""
import errno
import fcntl
import os
import sys
import threading

from aio import Writes

writes = Writes(b"new", 1)
data = os.open(sys.argv[1] + ".data", os.O_WRONLY | os.O_CREAT | os.O_DIRECT)
for line in sys.stdin:
    if line == "lock\n":
        fcntl.flock(os.open(sys.argv[1], os.O_RDWR | os.O_CREAT), fcntl.LOCK_EX)
        os.write(data, b"old")
        print("locked", flush=True)
    elif line == "submit\n":
        thread = threading.Thread(target=writes.submit, args=[data])
        thread.start()
        thread.join()
        print("submitted", flush=True)
    else:
        written = writes.result()
        print(errno.errorcode[-written] if written < 0 else "ok", flush=True)
