"""Publishes a message, and waits until its own subscription receives it."""

import time

import history
from paho.mqtt.client import CallbackAPIVersion, Client


def publish(server: str, value: int) -> None:
    received: list[int] = []
    client = Client(CallbackAPIVersion.VERSION2)
    client.on_message = lambda _client, _data, message: received.append(int(message.payload))
    client.connect(server)
    client.subscribe("values", qos=1)
    client.publish("values", value, qos=1)
    deadline = time.monotonic() + 2
    try:
        while value not in received:
            if client.loop() or time.monotonic() > deadline:
                raise ConnectionError
    finally:
        client.disconnect()


history.run(["broker"], OSError, publish=publish)
