"""Lets a worker add to a counter, and waits for the sum."""

import history
import tasks
from rq import Queue

queue = Queue(connection=tasks.db)


def add(server: str, amount: int = 0) -> int:
    result = queue.enqueue(tasks.add, amount).latest_result(timeout=3)
    if result is None or result.type != result.Type.SUCCESSFUL:
        raise TimeoutError
    return result.return_value


history.run(["worker"], TimeoutError, read=add, add=add)
