"""A lock service with expiring leases, and a storage server that checks their fencing tokens."""
import sys
import threading
import time
from common import BUG, load, save, serve

LEASE = 1.0
lock = threading.Lock()
# The token is the highest that this server has issued or seen.
state = load({"token": 0, "value": 0})
# A lease from before a restart may still be valid.
expiry = time.monotonic() + LEASE if state["token"] else 0.0

def acquire() -> int | None:
    global expiry
    with lock:
        if time.monotonic() < expiry:
            return None
        state["token"] += 1
        save(state)
        expiry = time.monotonic() + LEASE
        return state["token"]

def release(token: int) -> None:
    global expiry
    with lock:
        if token == state["token"]:
            expiry = 0.0

def persist() -> None:
    save({**state, "token": 0} if BUG == "fence_not_persisted" else state)

def read(token: int = 0) -> int:
    with lock:
        if token > state["token"] and BUG not in ("no_fencing", "reads_not_fenced"):
            state["token"] = token
            persist()
        return state["value"]

def write(token: int, value: int) -> bool:
    with lock:
        if token < state["token"] and BUG != "no_fencing":
            return False
        state.update(token=token, value=value)
        persist()
        return True

if sys.argv[1] == "locks":
    serve(acquire, release)
else:
    serve(read, write)
