"""Adds to a set, and reads it, following the cluster's redirections."""

from typing import Any

import history
import valkey


def call(server: str, *command: object) -> Any:
    try:
        with valkey.Valkey(server, socket_timeout=0.5, lib_name=None, lib_version=None) as client:
            return client.execute_command(*command)
    except valkey.ResponseError as error:
        if not str(error).startswith("MOVED"):
            raise
        return call(str(error).split()[-1].removesuffix(":6379"), *command)


def read(server: str) -> list[int]:
    return sorted(map(int, call(server, "SMEMBERS", "x")))


def add(server: str, value: int) -> None:
    call(server, "SADD", "x", value)


history.run([f"v{number}" for number in range(1, 7)], valkey.ValkeyError, read=read, add=add)
