"""JSON calls with one connection each, and durable files."""
import json
import os
import socket
import socketserver

TYPE_CHECKING = False  # Importing `typing` would slow every restart.
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import Any

BUG = os.environ.get("BUG")

def call(host: str, timeout: float, **request: object) -> "Any":
    with socket.create_connection((host, 7000), timeout=timeout) as connection:
        connection.sendall(json.dumps(request).encode() + b"\n")
        line = connection.makefile().readline()
    if not line.endswith("\n"):
        raise ConnectionError("no answer")
    return json.loads(line)

def serve(*functions: "Callable[..., Any]") -> None:
    """Runs each request in a thread. After an OSError, the caller gets no answer."""
    by_name = {function.__name__: function for function in functions}

    class Handler(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            try:
                line = self.rfile.readline()
                if line.endswith(b"\n"):
                    request = json.loads(line)
                    answer = by_name[request.pop("op")](**request)
                    self.wfile.write(json.dumps(answer).encode() + b"\n")
            except OSError:
                pass

    socketserver.ThreadingTCPServer(("", 7000), Handler).serve_forever()

def load(default: object) -> "Any":
    try:
        with open("state.json") as file:
            return json.load(file)
    except (FileNotFoundError, ValueError):
        return default

def save(state: object) -> None:
    with open("state.tmp", "w") as file:
        json.dump(state, file)
        file.flush()
        os.fsync(file.fileno())
    os.replace("state.tmp", "state.json")
    folder = os.open(".", os.O_RDONLY)
    os.fsync(folder)
    os.close(folder)

def record(type: str, f: str, value: object = None) -> None:
    print(json.dumps({"type": type, "f": f, "value": value}), flush=True)
