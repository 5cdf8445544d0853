"""A quorum register (ABD). Each replica also coordinates the requests that it gets."""
import os
import queue
import sys
import threading
from common import BUG, call, load, save, serve

TYPE_CHECKING = False  # Importing `typing` would slow every restart.
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import Any

ME, REPLICAS = sys.argv[1], ["ra", "rb", "rc"]
lock = threading.Lock()
state = load({"stamp": [0, ""], "value": None})

def get() -> dict:
    with lock:
        return dict(state)

def flush() -> None:
    with lock:
        save(state)

def put(stamp: list, value: int | None) -> None:
    with lock:
        if stamp > state["stamp"]:
            state.update(stamp=stamp, value=value)
            if BUG == "ack_before_fsync":
                threading.Thread(target=flush).start()
            else:
                save(state)

def quorum(function: "Callable[..., Any]", **arguments: object) -> list:
    answers: queue.Queue = queue.Queue()

    def ask(replica: str) -> None:
        try:
            if replica == ME:
                answers.put(function(**arguments))
            else:
                answers.put(call(replica, 1, op=function.__name__, **arguments))
        except OSError:
            pass

    for replica in REPLICAS:
        threading.Thread(target=ask, args=(replica,)).start()
    try:
        return [answers.get(timeout=1), answers.get(timeout=1)]
    except queue.Empty:
        raise TimeoutError("no quorum")

def read() -> int | None:
    answers = quorum(get)
    latest = max(answers, key=lambda answer: answer["stamp"])
    if answers[0]["stamp"] != answers[1]["stamp"]:
        if BUG == "late_write_back":
            threading.Thread(target=quorum, args=(put,), kwargs=latest).start()
        elif BUG != "no_write_back":
            quorum(put, **latest)
    return latest["value"]

def write(value: int | None) -> None:
    number = max(answer["stamp"][0] for answer in quorum(get)) + 1
    tie_breaker = "" if BUG == "timestamp_tie" else os.urandom(4).hex()
    quorum(put, stamp=[number, tie_breaker], value=value)

serve(get, put, read, write)
