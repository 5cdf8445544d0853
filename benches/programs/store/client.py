import random
import time
from common import call, record

seen = 0
while True:
    time.sleep(random.uniform(0.1, 0.5))
    new = random.randrange(1, 10**6)
    f, value = random.choice([("write", new), ("cas", [seen, new]), ("read", None)])
    record("invoke", f, value)
    try:
        if f == "read":
            value = seen = call("store", 2, op="read")
        elif f == "write":
            call("store", 2, op="write", value=new)
            seen = new
        elif call("store", 2, op="cas", old=seen, new=new):
            seen = new
        else:
            record("fail", f, value)
            continue
        record("ok", f, value)
    except OSError:
        record("info", f, value)
