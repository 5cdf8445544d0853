import random
import time
from common import call, record

def add(amount: int) -> str:
    """Reads and writes the counter under a lease. Returns the type of the outcome."""
    outcome = "fail"
    try:
        if token := call("locks", 2, op="acquire"):
            total = call("storage", 2, op="read", token=token) + amount
            outcome = "info"
            outcome = "ok" if call("storage", 2, op="write", token=token, value=total) else "fail"
            call("locks", 2, op="release", token=token)
    except OSError:
        pass
    return outcome

while True:
    time.sleep(random.uniform(0.1, 0.5))
    f, value = random.choice([("add", random.randrange(10, 100)), ("read", None)])
    record("invoke", f, value)
    try:
        if value is not None:
            record(add(value), f, value)
        else:
            record("ok", f, call("storage", 2, op="read"))
    except OSError:
        record("info", f, value)
