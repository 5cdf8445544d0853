import itertools
import random
import socket
import time
from common import call, record

SERVERS = ["ra", "rb", "rc"]
server = random.choice(SERVERS)

def ask(**request: object) -> int:
    global server
    for _ in range(4):
        try:
            answer = call(server, 1, **request)
        except OSError:
            answer = {}
        if "value" in answer:
            return answer["value"]
        server = answer.get("leader") or random.choice(SERVERS)
        time.sleep(0 if answer.get("leader") else 0.2)
    raise TimeoutError

for number in itertools.count():
    time.sleep(random.uniform(0.1, 0.5))
    f, value = random.choice([("add", random.randrange(10, 100)), ("read", None)])
    record("invoke", f, value)
    try:
        if f == "add":
            ask(op="add", id=f"{socket.gethostname()}-{number}", amount=value)
        else:
            value = ask(op="read")
        record("ok", f, value)
    except OSError:
        record("info", f, value)
