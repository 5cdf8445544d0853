"""A register on two copies, written with two-phase commit and presumed abort."""
import os
import sys
import threading
import time
from common import BUG, call, load, save, serve

TYPE_CHECKING = False  # Importing `typing` would slow every restart.
if TYPE_CHECKING:
    from typing import Any

COPIES = ["left", "right"]
lock = threading.Lock()
state = load({"committed": [], "prepared": None, "value": None})
undecided: set[str] = set()

def tell(host: str, **request: object) -> "Any":
    try:
        return call(host, 0.5, **request)
    except OSError:
        return None

def write(value: int | None) -> bool:
    id = os.urandom(4).hex()
    with lock:
        undecided.add(id)
        commit = all(tell(copy, op="prepare", id=id, value=value) for copy in COPIES)
        if commit:
            state["committed"].append(id)
            if BUG != "decision_logged_late":
                save(state)
        undecided.remove(id)
        for copy in COPIES:
            tell(copy, op="finish", id=id, commit=commit)
        if BUG == "decision_logged_late":
            save(state)
    return commit

def outcome(id: str) -> bool | None:
    return None if id in undecided else id in state["committed"]

def prepare(id: str, value: int | None) -> bool:
    with lock:
        if state["prepared"]:
            return False
        state["prepared"] = [id, value]
        if BUG != "prepare_not_logged":
            save(state)
        return True

def finish(id: str, commit: bool) -> None:
    with lock:
        if state["prepared"] and state["prepared"][0] == id:
            state.update(value=state["prepared"][1] if commit else state["value"], prepared=None)
            save(state)

def read() -> dict:
    with lock:
        return {} if state["prepared"] else {"value": state["value"]}

def resolve() -> None:
    while True:
        time.sleep(0.5)
        if prepared := state["prepared"]:
            commit = tell("coordinator", op="outcome", id=prepared[0])
            if commit is not None:
                print("resolved", prepared[0], commit, flush=True)
                finish(prepared[0], commit)

if sys.argv[1] == "coordinator":
    serve(write, outcome)
else:
    threading.Thread(target=resolve).start()
    serve(prepare, finish, read)
