"""A Raft in Python that is checked against the model `raft_textbook`, in both directions.

    python3 docs/logs/raft.py run > raft.jsonl
    splitbrain check-log raft_textbook raft.jsonl --always-logged receive,timeout,input,send

    splitbrain gen-tests raft_textbook --out conformance
    python3 docs/logs/raft.py test conformance

`Server` stands for your code. `step` and `test` are what you add to it.
"""

import json
import random
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

NODES = ["n0", "n1", "n2"]

Json = dict[str, Any]
Sends = list[tuple[str, Json]]


class Server:
    """Figure 2 of the paper. Each handler updates the server and returns the messages to send."""

    def __init__(self, me: str) -> None:
        self.me = me
        self.peers = [node for node in NODES if node != me]
        self.term = 0
        self.voted_for: str | None = None
        self.log: list[Json] = []
        self.restart()

    def restart(self) -> Sends:
        self.role, self.commit = "follower", 0
        self.votes: set[str] = set()
        self.next: dict[str, int] = {}
        self.matched: dict[str, int] = {}
        return []

    def term_at(self, index: int) -> int:
        return int(self.log[index - 1]["term"]) if index else 0

    def end(self) -> Json:
        return {"last_term": self.term_at(len(self.log)), "last_index": len(self.log)}

    def summary(self) -> Json:
        known = {"role": self.role, "term": self.term, "voted_for": self.voted_for}
        return {**known, "commit": self.commit, **self.end()}

    def stand(self) -> Sends:
        self.role, self.term = "candidate", self.term + 1
        self.voted_for, self.votes = self.me, {self.me}
        return [(peer, {"request_vote": {"term": self.term, **self.end()}}) for peer in self.peers]

    def replicate(self, peers: list[str]) -> Sends:
        def append(prev: int) -> Json:
            place = {"prev_index": prev, "prev_term": self.term_at(prev)}
            entries = self.log[prev : prev + 4]
            return {"term": self.term, **place, "entries": entries, "commit": self.commit}

        return [(peer, {"append": append(self.next[peer] - 1)}) for peer in peers]

    def take(self, command: str) -> Sends:
        if self.role != "leader":
            return []
        self.log.append({"term": self.term, "command": command})
        return self.replicate(self.peers)

    def receive(self, sender: str, message: Json) -> Sends:
        ((kind, fields),) = message.items()
        if fields["term"] > self.term:
            self.role, self.term, self.voted_for = "follower", fields["term"], None
        is_now = fields["term"] == self.term
        if kind == "request_vote":
            granted = is_now and self.vote(sender, fields)
            return [(sender, {"vote": {"term": self.term, "granted": granted}})]
        if kind == "append":
            if is_now and self.append(fields):
                matched = fields["prev_index"] + len(fields["entries"])
                return [(sender, {"appended": {"term": self.term, "matched": matched}})]
            return [(sender, {"rejected": {"term": self.term}})]
        if is_now and self.role == "candidate" and kind == "vote" and fields["granted"]:
            return self.count(sender)
        if is_now and self.role == "leader" and kind == "appended":
            self.note(sender, fields["matched"])
        if is_now and self.role == "leader" and kind == "rejected":
            self.next[sender] = max(1, self.next[sender] - 1)
            return self.replicate([sender])
        return []

    def vote(self, candidate: str, call: Json) -> bool:
        is_free = self.voted_for in (None, candidate)
        own = (self.term_at(len(self.log)), len(self.log))
        if is_free and (call["last_term"], call["last_index"]) >= own:
            self.voted_for = candidate
            return True
        return False

    def count(self, voter: str) -> Sends:
        self.votes.add(voter)
        if 2 * len(self.votes) <= len(NODES):
            return []
        self.role = "leader"
        self.next = dict.fromkeys(self.peers, len(self.log) + 1)
        self.matched = dict.fromkeys(self.peers, 0)
        return self.replicate(self.peers)

    def append(self, call: Json) -> bool:
        self.role, prev = "follower", call["prev_index"]
        if prev > len(self.log) or self.term_at(prev) != call["prev_term"]:
            return False
        for index, entry in enumerate(call["entries"], prev + 1):
            if index > len(self.log) or self.term_at(index) != entry["term"]:
                self.log[index - 1 :] = [entry]
        self.commit = max(self.commit, min(call["commit"], prev + len(call["entries"])))
        return True

    def note(self, follower: str, matched: int) -> None:
        self.matched[follower] = max(self.matched[follower], matched)
        self.next[follower] = self.matched[follower] + 1
        held = sorted([len(self.log), *self.matched.values()])[(len(NODES) - 1) // 2]
        if held > self.commit and self.term_at(held) == self.term:
            self.commit = held


def log(node: Server, **fields: object) -> None:
    print(json.dumps({"node": node.me, **fields}), flush=True)


def step(node: Server, cause: Json, sends: Sends, transmit: Callable[[str, Json], None]) -> None:
    """Call after each handler. Pass no cause for a heartbeat: the model has no such timer."""
    if cause:
        log(node, **cause, state=node.summary())
    # A real server writes term, vote and entries to its disk here.
    for to, message in sends:
        if call := message.get("append"):
            part = {"prev_index": call["prev_index"], "entries": len(call["entries"])}
            log(node, input="replicate", **part, commit=call["commit"])
        log(node, send=message, to=to)
        transmit(to, message)


def run(seed: int) -> None:
    """Runs three servers with crashes and with lost, duplicated and reordered messages."""
    dice, nodes = random.Random(seed), {name: Server(name) for name in NODES}
    flights: list[tuple[str, str, Json]] = []

    def happen(node: Server, cause: Json, sends: Sends) -> None:
        def transmit(to: str, message: Json) -> None:
            flights.extend([(node.me, to, message)] * dice.choice([0, 1, 1, 1, 2]))

        step(node, cause, sends, transmit)

    for node in nodes.values():
        happen(node, {"life": "start"}, [])
    for number in range(3000):
        node, draw = nodes[dice.choice(NODES)], dice.random()
        if draw < 0.01:
            happen(node, {"life": "restart"}, node.restart())
        elif draw < 0.04 and node.role != "leader":
            happen(node, {"timeout": "election"}, node.stand())
        elif draw < 0.2 and node.role == "leader":
            happen(node, {"input": {"command": f"set x {number}"}}, node.take(f"set x {number}"))
        elif draw < 0.4 and node.role == "leader":
            happen(node, {}, node.replicate(node.peers))
        elif flights:
            sender, to, message = flights.pop(dice.randrange(len(flights)))
            cause = {"receive": message, "from": sender}
            happen(nodes[to], cause, nodes[to].receive(sender, message))


def feed(node: Server, fed: Any) -> Sends:
    match fed:
        case "restart":
            return node.restart()
        case {"timeout": "election"}:
            return node.stand()
        case {"input": {"command": command}}:
            return node.take(command)
        case {"receive": {"from": sender, "message": message}}:
            return node.receive(sender, message)
        case "start" | "crash" | {"input": {"replicate": _}}:
            return []
    raise ValueError(f"the test feeds {fed}")


def compared(sends: Sends) -> Sends:
    """Drops appends, because the model lets a leader choose which ones to send."""
    return sorted((send for send in sends if "append" not in send[1]), key=lambda send: send[0])


def test(folder: str) -> None:
    contents = Path(folder, "splitbrain-suite.txt")
    files = contents.read_text().splitlines() if contents.exists() else []
    missing = [file for file in files if not Path(folder, file).exists()]
    assert not missing, f"the suite in {folder} is incomplete: {missing}"
    paths = sorted(Path(folder).glob("tests/*.json"))
    assert paths, f"{folder} has no tests"
    for path in paths:
        nodes = {name: Server(name) for name in NODES}
        for number, it in enumerate(json.loads(path.read_text())["steps"], 1):
            node, expect, place = nodes[it["node"]], it["expect"], f"{path}, step {number}"
            sent = compared(feed(node, it["feed"]))
            expected = compared([(send["to"], send["message"]) for send in expect["sends"]])
            assert sent == expected, f"{place}: sends {sent}, not {expected}"
            for field, value in expect.get("state", {}).items():
                own = node.summary()[field]
                assert own == value, f"{place}: {field} is {own}, not {value}"
    print(f"{len(paths)} tests pass")


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["run"]:
            run(1)
        case ["test", folder]:
            test(folder)
        case _:
            sys.exit(__doc__)
