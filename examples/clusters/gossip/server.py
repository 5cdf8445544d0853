"""A grow-only counter: each replica counts its own increments, and gossips all that it knows."""

import json
import select
import socket
import sys
import time

me = socket.gethostname()
counts = dict.fromkeys("abc", 0)
udp = socket.socket(type=socket.SOCK_DGRAM)
udp.bind(("0.0.0.0", 7000))

while True:
    next_gossip = time.monotonic() + 0.4
    while select.select([udp], [], [], max(0, next_gossip - time.monotonic()))[0]:
        message, sender = udp.recvfrom(1000)
        if message in (b"increment", b"read"):
            counts[me] += message == b"increment"
            udp.sendto(str(sum(counts.values())).encode(), sender)
        else:
            for name, count in json.loads(message).items():
                counts[name] = max(counts[name], count) if "max" in sys.argv else count
    for peer in sorted(counts.keys() - {me}):
        udp.sendto(json.dumps(counts).encode(), (peer, 7000))
