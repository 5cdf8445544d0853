#!/usr/bin/env python3
"""Sends each value until it is acknowledged."""

from node import Node


class Broadcast(Node):
    def start(self):
        self.values = set()
        self.unacknowledged = set()
        self.every(0.5, self.gossip)

    def on_broadcast(self, src, body):
        self.values.add(body["message"])
        self.unacknowledged |= {(peer, body["message"]) for peer in self.peers}

    def gossip(self):
        for peer, value in sorted(self.unacknowledged):
            self.send(peer, type="gossip", value=value)

    def on_gossip(self, src, body):
        self.values.add(body["value"])
        self.send(src, type="ack", value=body["value"])

    def on_ack(self, src, body):
        self.unacknowledged.discard((src, body["value"]))

    def on_read(self, src, body):
        return {"messages": list(self.values)}


Broadcast().run()
