"""A job that adds to a counter in Valkey."""

from redis import Redis

db = Redis("db")


def add(amount: int) -> int:
    return db.incrby("n", amount)
