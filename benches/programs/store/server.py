"""A register in a file, with a thread for each request and a cache that writes invalidate."""
import json
import os
import threading
from common import BUG, load, save, serve

lock = threading.RLock()
cache: int | None = None

def read() -> int:
    global cache
    with lock:
        if cache is None and BUG != "stale_cache_fill":
            cache = load(0)
        if cache is not None:
            return cache
    value = load(0)
    with lock:
        cache = value
    return value

def write(value: int) -> None:
    global cache
    with lock:
        if BUG == "write_in_place":
            with open("state.json", "w") as file:
                json.dump(value, file)
                file.flush()
                os.fsync(file.fileno())
        else:
            save(value)
        cache = None

def swap_if_equal(old: int, new: int) -> bool:
    if load(0) != old:
        return False
    write(new)
    return True

def cas(old: int, new: int) -> bool:
    if BUG == "check_then_act":
        return swap_if_equal(old, new)
    with lock:
        return swap_if_equal(old, new)

serve(read, write, cas)
