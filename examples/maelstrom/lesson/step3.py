#!/usr/bin/env python3
"""Keeps the values in a set, so that a duplicated message has no effect."""

from node import Node


class Broadcast(Node):
    def start(self):
        self.values = set()

    def on_broadcast(self, src, body):
        self.values.add(body["message"])
        for peer in self.peers:
            self.send(peer, type="gossip", value=body["message"])

    def on_gossip(self, src, body):
        self.values.add(body["value"])

    def on_read(self, src, body):
        return {"messages": list(self.values)}


Broadcast().run()
