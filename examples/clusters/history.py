"""The loop of the examples' clients. It picks operations, and prints their starts and ends."""
import json, random, socket, time

def run(servers, errors, **operations):
    """Calls `read(server)` or `update(server, value)`. After `errors`, the outcome is unknown."""
    client = int(socket.gethostname()[1:])
    seed = random.getrandbits(32)
    while True:
        time.sleep(0.25 - time.time() % 0.25 + client / 100)
        # An operation depends only on its time, so shrinking can remove earlier ones.
        value = int(time.time() % 86400 * 4) * 10 + client
        choice = random.Random(seed + value).choice
        f, server = choice(list(operations)), choice(servers)
        line = {"f": f, "node": server, "value": None if f == "read" else value}
        print(json.dumps({"type": "invoke", **line}))
        try:
            if f == "read":
                line["value"] = operations[f](server)
            else:
                operations[f](server, value)
            print(json.dumps({"type": "ok", **line}))
        except errors as error:
            print(json.dumps({"type": "info", **line, "error": type(error).__name__}))
