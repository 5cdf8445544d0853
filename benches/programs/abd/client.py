import random
import time
from common import call, record

while True:
    time.sleep(random.uniform(0.1, 0.5))
    server = random.choice(["ra", "rb", "rc"])
    f, value = random.choice([("write", random.randrange(10**6)), ("read", None)])
    record("invoke", f, value)
    try:
        if f == "write":
            call(server, 2, op="write", value=value)
        else:
            value = call(server, 2, op="read")
        record("ok", f, value)
    except OSError:
        record("info", f, value)
