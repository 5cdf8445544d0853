"""Adds to a counter on `db`, and reads it from the server that the argument names."""

import sys

import history
from pg8000.native import Connection, Error

connections: dict[str, Connection] = {}


def query(server: str, statement: str) -> int:
    # A connection that fails is not put back.
    connection = connections.pop(server, None) or Connection("postgres", server, timeout=2, ssl_context=False)
    [[total]] = connection.run(statement)
    connections[server] = connection
    return total


history.run(
    sys.argv[1:],
    (OSError, Error),
    read=lambda server: query(server, "select n from counter"),
    add=lambda server, amount: query("db", f"update counter set n = n + {amount} returning n"),
)
