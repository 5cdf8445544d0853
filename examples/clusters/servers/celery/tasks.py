"""A task that adds to a counter in Valkey."""

from celery import Celery
from redis import Redis

app = Celery(broker="redis://db", backend="redis://db")
db = Redis("db")


@app.task
def add(amount: int) -> int:
    return db.incrby("n", amount)
