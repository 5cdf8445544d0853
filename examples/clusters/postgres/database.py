"""A connection to PostgreSQL, which is replaced after an error."""

from contextlib import suppress

from pg8000.native import Connection, Error

ERRORS = (OSError, Error)
connections: dict[str, Connection] = {}


def query(server: str, statement: str) -> list[int]:
    """Executes a statement, and returns the first column of its result."""
    if server not in connections:
        connections[server] = Connection("postgres", server, timeout=2, ssl_context=False)
    try:
        return [row[0] for row in connections[server].run(statement) or []]
    except ERRORS:
        with suppress(*ERRORS):
            connections.pop(server).close()
        raise
