"""Increments the counter at random replicas."""

import json
import random
import socket
import time


def ask(server: str, request: bytes) -> int:
    with socket.socket(type=socket.SOCK_DGRAM) as udp:
        udp.settimeout(0.5)
        udp.sendto(request, (server, 7000))
        return int(udp.recv(100))


def main() -> None:
    while True:
        time.sleep(0.2)
        line = {"f": "increment", "node": random.choice("abc")}
        print(json.dumps({"type": "invoke", **line}))
        try:
            ask(line["node"], b"increment")
            print(json.dumps({"type": "ok", **line}))
        except OSError:
            print(json.dumps({"type": "info", **line}))


if __name__ == "__main__":
    main()
