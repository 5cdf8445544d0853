"""Client 1 reads y and writes x in one transaction. Client 2 reads x and writes y."""

import itertools
import json
import random
import sys
import time

from database import ERRORS, query
from pg8000.native import DatabaseError

SERIALIZATION_FAILURE = "40001"
client = int(sys.argv[1])
mine, other = ("x", "y") if client == 1 else ("y", "x")


def record(outcome: str, found: int | None, value: int) -> None:
    print(json.dumps({"type": outcome, "f": "txn", "value": [["r", other, found], ["w", mine, value]]}))


for value in itertools.count(100 + client, 10):
    # Both clients start at about the same time, so many transactions overlap.
    time.sleep(0.25 - time.time() % 0.25 + random.uniform(0, 0.02))
    record("invoke", None, value)
    try:
        [found] = query("db", f"begin; select value from registers where key = '{other}'")
        query("db", f"update registers set value = {value} where key = '{mine}'")
        query("db", "commit")
        record("ok", found, value)
    except ERRORS as error:
        is_aborted = isinstance(error, DatabaseError) and error.args[0]["C"] == SERIALIZATION_FAILURE
        record("fail" if is_aborted else "info", None, value)
