"""A counter in Valkey."""

from flask import Flask
from valkey import Valkey

app = Flask(__name__)
db = Valkey("db", socket_timeout=2, decode_responses=True)


@app.get("/read")
def read() -> str:
    return str(db.get("n") or 0)


@app.post("/add/<int:amount>")
def add(amount: int) -> str:
    return str(db.incrby("n", amount))
