#!/usr/bin/env python3
"""Writes each value to a file before it acknowledges it."""

from node import Node


class Broadcast(Node):
    def start(self):
        self.file = open(f"{self.id}.values", "a+")
        self.file.seek(0)
        self.values = {int(line) for line in self.file}
        self.unacknowledged = {(peer, value) for peer in self.peers for value in self.values}
        self.every(0.5, self.gossip)

    def store(self, value):
        if value not in self.values:
            self.file.write(f"{value}\n")
            self.file.flush()
            self.values.add(value)

    def on_broadcast(self, src, body):
        self.store(body["message"])
        self.unacknowledged |= {(peer, body["message"]) for peer in self.peers}

    def gossip(self):
        for peer, value in sorted(self.unacknowledged):
            self.send(peer, type="gossip", value=value)

    def on_gossip(self, src, body):
        self.store(body["value"])
        self.send(src, type="ack", value=body["value"])

    def on_ack(self, src, body):
        self.unacknowledged.discard((src, body["value"]))

    def on_read(self, src, body):
        return {"messages": list(self.values)}


Broadcast().run()
