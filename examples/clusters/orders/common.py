"""Valkey commands and assertions, without any library."""

import json
import os
import socket
from typing import Any, BinaryIO


def db(command: str) -> Any:
    with socket.create_connection(("db", 6379), timeout=2) as connection:
        connection.sendall(f"{command}\n".encode())
        return read_reply(connection.makefile("rb"))


def read_reply(stream: BinaryIO) -> Any:
    line = stream.readline().decode()
    if not line.endswith("\n") or line.startswith("-"):
        raise ConnectionError(line)
    kind, number = line[0], int(line[1:])
    if number == -1:
        return None
    if kind == "*":
        return [read_reply(stream) for _ in range(number)]
    return stream.readline().decode().strip() if kind == "$" else number


def check(kind: str, condition: bool, message: str, **details: object) -> None:
    fields = {"assert_type": kind, "condition": condition, "message": message, "details": details}
    with open(os.environ["ANTITHESIS_SDK_LOCAL_OUTPUT"], "a") as file:
        print(json.dumps({"antithesis_assert": fields}), file=file)
