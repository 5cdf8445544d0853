"""Reads and writes Maelstrom's messages. The steps of the lesson subclass `Node`."""

import json
import sys
import threading
import time


class Node:
    """Calls `on_TYPE(src, body)` for each message, and replies with the fields that it returns."""

    def send(self, dest, **body):
        print(json.dumps({"src": self.id, "dest": dest, "body": body}), flush=True)

    def every(self, seconds, action):
        def repeat():
            while True:
                time.sleep(seconds)
                with self.lock:
                    action()

        threading.Thread(target=repeat, daemon=True).start()

    def on_init(self, src, body):
        self.id = body["node_id"]
        self.peers = [node for node in body["node_ids"] if node != self.id]
        self.start()

    def on_topology(self, src, body):
        """Ignores the suggested neighbours: any node can send to any other."""

    def run(self):
        self.lock = threading.Lock()
        for line in sys.stdin:
            message = json.loads(line)
            src, body = message["src"], message["body"]
            with self.lock:
                fields = getattr(self, "on_" + body["type"])(src, body) or {}
                if "msg_id" in body:
                    self.send(src, type=body["type"] + "_ok", in_reply_to=body["msg_id"], **fields)
