"""Lets a worker add to a counter, and waits for the sum."""

import history
import tasks
from celery.exceptions import CeleryError


def add(server: str, amount: int = 0) -> int:
    return tasks.add.delay(amount).get(timeout=3)


history.run(["worker"], CeleryError, read=add, add=add)
