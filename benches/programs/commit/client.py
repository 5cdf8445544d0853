import random
import time
from common import call, record

while True:
    time.sleep(random.uniform(0.1, 0.5))
    f, value = random.choice([("write", random.randrange(10**6)), ("read", None)])
    record("invoke", f, value)
    try:
        if f == "write":
            record("ok" if call("coordinator", 2, op="write", value=value) else "fail", f, value)
        else:
            answer = call(random.choice(["left", "right"]), 2, op="read")
            record("ok" if answer else "fail", f, answer.get("value"))
    except OSError:
        record("info", f, value)
