"""Uses the keys of Consul's store as a set."""

import json
from http.client import HTTPException
from urllib.request import Request, urlopen

import history


def read(server: str) -> list[int]:
    with urlopen(f"http://{server}:8500/v1/kv/?keys&consistent", timeout=2) as response:
        return sorted(map(int, json.load(response)))


def add(server: str, value: int) -> None:
    urlopen(Request(f"http://{server}:8500/v1/kv/{value}", method="PUT"), timeout=2).close()


history.run(["s1", "s2", "s3"], (OSError, HTTPException, ValueError), read=read, add=add)
