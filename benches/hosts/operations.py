"""Repeats an operation in a host, for `costs`."""

import mmap
import os
import ssl  # noqa: F401  Its libraries give the process as many mappings as a small server has.
import sys
import threading
import time

operation, count = sys.argv[1], int(sys.argv[2])
(requests, to_echo), (replies, from_echo) = os.pipe(), os.pipe()
log = os.open("/tmp/log", os.O_CREAT | os.O_WRONLY)


def echo() -> None:
    while True:
        os.write(from_echo, os.read(requests, 1))


if operation == "threads":
    threading.Thread(target=echo).start()
elif operation == "processes" and os.fork() == 0:
    echo()
elif operation == "write-beside-mapping":
    file = os.open("/tmp/mapped", os.O_CREAT | os.O_RDWR)
    os.ftruncate(file, 16 << 20)
    view = mmap.mmap(file, 0)

for _ in range(count):
    if operation in ("threads", "processes"):
        os.write(to_echo, b"x")
        os.read(replies, 1)
    elif operation == "fork":
        os.waitpid(os.fork() or os._exit(0), 0)
    elif operation == "spawn":
        os.waitpid(os.posix_spawn("/bin/true", ["true"], {}), 0)
    else:
        os.write(log, b"x")
print("operations finished", file=sys.stderr, flush=True)
time.sleep(1000)
