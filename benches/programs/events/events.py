"""An event-sourced counter: a store records additions, and two views sum its feed."""

import contextlib
import json
import os
import random
import socket
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

BUG = os.environ.get("BUG", "none")


def save(name: str, value: object) -> None:
    """Replace a file atomically and durably."""
    with open(f"{name}.tmp", "w") as file:
        json.dump(value, file)
        file.flush()
        os.fsync(file.fileno())
    os.replace(f"{name}.tmp", name)
    directory = os.open(".", os.O_RDONLY)
    os.fsync(directory)
    os.close(directory)


def load(name: str, default: object = None) -> Any:
    return json.loads(Path(name).read_text()) if os.path.exists(name) else default


def connect(host: str) -> socket.socket:
    return socket.create_connection((host, 7000), timeout=2)


def call(connection: socket.socket, *request: object) -> Any:
    connection.sendall(f"{json.dumps(request)}\n".encode())
    return json.loads(connection.makefile().readline())


def serve(**handlers: Callable[..., object]) -> None:
    def answer(connection: socket.socket) -> None:
        with connection, contextlib.suppress(OSError, ValueError):
            name, *arguments = json.loads(connection.makefile().readline())
            connection.sendall(f"{json.dumps(handlers[name](*arguments))}\n".encode())

    listener = socket.create_server(("0.0.0.0", 7000))
    while True:
        threading.Thread(target=answer, args=(listener.accept()[0],)).start()


class Store:
    """Numbers events and commits them concurrently. A crash can leave gaps."""

    def __init__(self) -> None:
        self.changed = threading.Condition()
        self.events = {int(p.stem): load(p.name) for p in Path().glob("*.event")}
        self.last = max(self.events, default=0)
        self.pending: set[int] = set()

    def add(self, amount: int) -> int:
        with self.changed:
            self.last = number = self.last + 1
            self.pending.add(number)
        save(f"{number}.event", amount)
        with self.changed:
            self.events[number] = amount
            self.pending.remove(number)
            self.changed.notify_all()
        return amount

    def feed(self, cursor: int) -> list[tuple[int, int]]:
        with self.changed:
            end = max(self.events, default=0)
            if BUG != "cursor-skips-pending":
                self.changed.wait_for(lambda: all(n > end for n in self.pending))
            numbers = range(cursor + 1, end + 1)
            return [(n, self.events[n]) for n in numbers if n in self.events]


class View:
    """Catches up with the store in the background, and before each read."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        if BUG == "split-checkpoint":
            self.total, self.cursor = load("total", 0), load("cursor", 0)
        else:
            self.total, self.cursor = load("checkpoint", [0, 0])

    def checkpoint(self) -> None:
        if BUG == "split-checkpoint":
            save("total", self.total)
            save("cursor", self.cursor)
        else:
            save("checkpoint", [self.total, self.cursor])

    def read(self) -> int:
        with connect("store") as connection:
            events = call(connection, "feed", self.cursor)
        with self.lock:
            new = {number: amount for number, amount in events if number > self.cursor}
            if new:
                self.total += sum(new.values())
                self.cursor = max(new)
                self.checkpoint()
            return self.total

    def poll(self) -> None:
        while True:
            time.sleep(0.5)
            with contextlib.suppress(OSError, ValueError):
                self.read()


def record(kind: str, f: str, value: int | None) -> None:
    print(json.dumps({"type": kind, "f": f, "value": value}), flush=True)


def client() -> None:
    while True:
        time.sleep(random.uniform(0.1, 0.5))
        f, value = random.choice([("add", random.randrange(10, 100)), ("read", None)])
        host = "store" if f == "add" else random.choice(["view1", "view2"])
        request = [f, value] if f == "add" else [f]
        record("invoke", f, value)
        outcome = "fail"
        with contextlib.suppress(OSError, ValueError), connect(host) as connection:
            outcome = "info"
            value = call(connection, *request)
            outcome = "ok"
        record(outcome, f, value)


if __name__ == "__main__":
    if sys.argv[1] == "store":
        store = Store()
        serve(add=store.add, feed=store.feed)
    elif sys.argv[1] == "client":
        client()
    else:
        view = View()
        threading.Thread(target=view.poll).start()
        serve(read=view.read)
