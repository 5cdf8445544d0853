#!/usr/bin/env python3
"""Sends each value to the other nodes, once."""

from node import Node


class Broadcast(Node):
    def start(self):
        self.values = []

    def on_broadcast(self, src, body):
        self.values.append(body["message"])
        for peer in self.peers:
            self.send(peer, type="gossip", value=body["message"])

    def on_gossip(self, src, body):
        self.values.append(body["value"])

    def on_read(self, src, body):
        return {"messages": list(self.values)}


Broadcast().run()
