"""Uses a queue as a set. A read acknowledges nothing, so the messages return to the queue."""

from collections.abc import Iterator
from contextlib import contextmanager

import history
import pika
from pika.adapters.blocking_connection import BlockingChannel
from pika.adapters.utils.connection_workflow import AMQPConnectorException


@contextmanager
def connect(server: str) -> Iterator[BlockingChannel]:
    with pika.BlockingConnection(pika.ConnectionParameters(server, stack_timeout=3)) as connection:
        with connection.channel() as channel:
            channel.queue_declare("q", durable=True)
            yield channel


def add(server: str, value: int) -> None:
    with connect(server) as channel:
        channel.confirm_delivery()
        channel.basic_publish("", "q", str(value), pika.BasicProperties(delivery_mode=pika.DeliveryMode.Persistent))


def read(server: str) -> list[int]:
    with connect(server) as channel:
        return sorted(map(int, iter(lambda: channel.basic_get("q")[2], None)))


history.run(["mq"], (OSError, pika.exceptions.AMQPError, AMQPConnectorException), read=read, add=add)
