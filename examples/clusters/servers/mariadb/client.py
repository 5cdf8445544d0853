"""Adds to a counter, and reads it. The arguments are the servers."""

import sys

import history
import pymysql  # type: ignore[import-untyped]


def query(server: str, statement: str) -> tuple[int]:
    with pymysql.connect(
        host=server,
        user="test",
        password="test",
        database="test",
        autocommit=True,
        connect_timeout=2,
        read_timeout=2,
        ssl_disabled=True,
        # Without this, a member of Galera may serve stale reads.
        init_command="set wsrep_sync_wait = 1",
    ) as connection:
        cursor = connection.cursor()
        cursor.execute(statement)
        return cursor.fetchone()


history.run(
    sys.argv[1:],
    (OSError, pymysql.Error),
    read=lambda server: query(server, "select n from counter")[0],
    add=lambda server, amount: query(server, f"update counter set n = n + {amount}"),
)
