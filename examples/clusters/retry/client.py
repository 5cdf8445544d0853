import json, random, socket, time

def record(type, f, value=None):
    print(json.dumps({"type": type, "f": f, "value": value}), flush=True)

def call(server, request):
    with socket.create_connection((server, 7000), timeout=2) as connection:
        connection.sendall(f"{request}\n".encode())
        return int(connection.makefile().readline())

while True:
    time.sleep(random.uniform(0.1, 0.5))
    f, value = random.choice([("add", random.randrange(10, 100)), ("read", None)])
    record("invoke", f, value)
    try:
        if f == "add":
            call("primary", f"add {value} {socket.gethostname()}-{time.time() % 3600:.2f}")
        else:
            value = call("backup", "read")
        record("ok", f, value)
    except (OSError, ValueError):  # A server that is killed sends an empty reply.
        record("info", f, value)
