"""A counter in Valkey."""

from fastapi import FastAPI
from valkey import Valkey

app = FastAPI()
db = Valkey("db", socket_timeout=2, decode_responses=True)


@app.get("/read")
def read() -> int:
    return int(db.get("n") or 0)


@app.post("/add/{amount}")
def add(amount: int) -> int:
    return int(db.incrby("n", amount))
