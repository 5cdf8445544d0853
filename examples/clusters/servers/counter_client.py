"""Adds to a counter, and reads it, over HTTP. The arguments are the servers."""

import sys
from contextlib import closing
from http.client import HTTPConnection, HTTPException

import history


def call(server: str, method: str, path: str) -> int:
    with closing(HTTPConnection(server, 8000, timeout=3)) as connection:
        connection.request(method, path)
        response = connection.getresponse()
        if response.status != 200:
            raise HTTPException(response.status)
        return int(response.read())


history.run(
    sys.argv[1:],
    (OSError, HTTPException, ValueError),
    read=lambda server: call(server, "GET", "/read"),
    add=lambda server, amount: call(server, "POST", f"/add/{amount}"),
)
