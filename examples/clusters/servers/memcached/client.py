"""Reads and writes one key."""

import history
from pymemcache import Client, MemcacheError

cache = Client("cache", timeout=1, connect_timeout=1, default_noreply=False)
history.run(
    ["cache"],
    (OSError, MemcacheError),
    read=lambda server: (value := cache.get("x")) and int(value),
    write=lambda server, value: cache.set("x", value),
)
