#!/usr/bin/env python3
"""Keeps each value at the node that received it."""

from node import Node


class Broadcast(Node):
    def start(self):
        self.values = []

    def on_broadcast(self, src, body):
        self.values.append(body["message"])

    def on_read(self, src, body):
        return {"messages": list(self.values)}


Broadcast().run()
