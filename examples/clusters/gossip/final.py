"""Checks that the replicas agree, on a total that the history allows."""

import json

from client import ask

with open("/history.jsonl") as history:
    types = [json.loads(line)["type"] for line in history]
least, most = types.count("ok"), types.count("invoke")
totals = {server: ask(server, b"read") for server in "abc"}
assert len(set(totals.values())) == 1, f"the replicas differ: {totals}"
assert least <= totals["a"] <= most, f"the total is {totals['a']}, not {least} to {most}"
