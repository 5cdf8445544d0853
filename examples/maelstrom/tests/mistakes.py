#!/usr/bin/env python3
"""An echo node that makes the mistake that its argument names."""

import json
import sys
import time

MAX_LINE = 16 << 20
mistake = sys.argv[1]


def send(dest, body, length=0):
    message = {"src": request["dest"], "dest": dest, "body": body}
    if length:
        body["padding"] = ""
        body["padding"] = "x" * (length - len(json.dumps(message)))
    print(json.dumps(message), flush=mistake != "unflushed")


if mistake == "missing-module":
    import no_such_module

for line in sys.stdin:
    request = json.loads(line)
    body = request["body"]
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if body["type"] == "init":
        peers = body["node_ids"][1:]
        if mistake == "no-init-ok":
            continue
        if mistake == "no-in-reply-to":
            del reply["in_reply_to"]
        if mistake == "slow-start":
            time.sleep(9)
    elif body["type"] == "echo":
        reply["echo"] = body["echo"]
        if mistake == "text":
            print("got a message")
        elif mistake == "wrong-in-reply-to":
            reply["in_reply_to"] += 1
        elif mistake == "wrong-type":
            reply["type"] = "echo"
        elif mistake == "second-reply":
            send(request["src"], reply)
            del reply["echo"]
        elif mistake == "wrong-dest":
            request["src"] = "client"
        elif mistake == "exception":
            body["payload"]
        elif mistake == "two-exceptions":
            peers[0]
            body["payload"]
        elif mistake == "exit":
            break
        elif mistake in ("longest-line", "longer-line"):
            send(request["dest"], {}, MAX_LINE + (mistake == "longer-line"))
            assert len(json.loads(next(sys.stdin))["body"]["padding"]) > MAX_LINE - 100
        while mistake == "flood":
            print("x" * 100_000, file=sys.stderr)
        while mistake == "endless-exchange":
            send(request["dest"], {}, 10_000)
            next(sys.stdin)
    send(request["src"], reply)
