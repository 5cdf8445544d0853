"""Inserts orders, and lists them."""

import history
from database import ERRORS, query

history.run(
    ["db"],
    ERRORS,
    read=lambda server: query(server, "select id from orders"),
    add=lambda server, order: query(server, f"insert into orders values ({order})"),
)
