"""Pays for one order after another, and retries each until it succeeds."""

import itertools
import json
import time
from http.client import HTTPConnection, HTTPException

from common import check


def pay(order: str) -> bool:
    connection = HTTPConnection("web", 8000, timeout=0.5)
    try:
        connection.request("POST", f"/pay/{order}")
        return connection.getresponse().status == 204
    except (OSError, HTTPException):
        return False
    finally:
        connection.close()


for number in itertools.count(1):
    order = f"order{number}"
    print(json.dumps({"type": "invoke", "f": "pay", "value": order}))
    while not pay(order):
        check("reachability", True, "a payment is retried")
        time.sleep(0.1)
    print(json.dumps({"type": "ok", "f": "pay", "value": order}))
    time.sleep(0.3)
