"""A counter on Raft, with asyncio and one lasting connection to each peer."""
import asyncio
import json
import os
import random
import sys
import time
from common import BUG, load, save

TYPE_CHECKING = False  # Importing `typing` would slow every restart.
if TYPE_CHECKING:
    from collections.abc import Callable, Coroutine
    from typing import Any

ME = sys.argv[1]
PEERS = [name for name in ["ra", "rb", "rc"] if name != ME]
HEARTBEAT, ELECTION, RPC_TIMEOUT = 0.15, (0.5, 1.0), 0.3

def fatal(message: str) -> None:
    print("fatal:", message, flush=True)
    os._exit(1)

class Peer:
    streams: tuple[asyncio.StreamReader, asyncio.StreamWriter] | None
    next: int
    match: int
    round: int

    def __init__(self, name: str) -> None:
        self.name, self.streams = name, None
        self.lock, self.work = asyncio.Lock(), asyncio.Event()

    async def call(self, **request: object) -> "Any":
        async with self.lock:
            try:
                async with asyncio.timeout(RPC_TIMEOUT):
                    self.streams = self.streams or await asyncio.open_connection(self.name, 7000)
                    self.streams[1].write(json.dumps(request).encode() + b"\n")
                    return json.loads(await self.streams[0].readline())
            except (OSError, ValueError):
                if self.streams:
                    self.streams[1].close()
                self.streams = None

class Raft:
    leader: str | None
    applied: set[str | None]
    tasks: set[asyncio.Task]

    def __init__(self) -> None:
        # An entry is [term, request id, amount].
        self.term, self.voted, self.log = load([0, None, [[0, None, 0]]])
        self.role, self.leader = "follower", None
        self.commit, self.total, self.applied, self.round = 0, 0, set(), 0
        self.peers = [Peer(name) for name in PEERS]
        self.changed, self.tasks = asyncio.Event(), set()
        self.reset_timer()

    def spawn(self, coroutine: "Coroutine") -> None:
        task = asyncio.create_task(coroutine)
        self.tasks.add(task)
        task.add_done_callback(self.tasks.discard)

    def persist(self) -> None:
        save([self.term, None if BUG == "vote_not_persisted" else self.voted, self.log])

    def reset_timer(self) -> None:
        self.deadline = time.monotonic() + random.uniform(*ELECTION)

    def notify(self) -> None:
        self.changed.set()
        self.changed.clear()

    def see(self, term: int) -> None:
        if term > self.term:
            self.term, self.voted, self.role, self.leader = term, None, "follower", None
            self.persist()
            self.notify()

    def last(self) -> list[int]:
        return [self.log[-1][0], len(self.log)]

    def apply(self, index: int) -> None:
        while self.commit < index:
            self.commit += 1
            _, id, amount = self.log[self.commit]
            if id not in self.applied or BUG == "no_dedup":
                self.applied.add(id)
                self.total += amount

    def truncate(self, index: int) -> None:
        if index <= self.commit:
            fatal("a committed entry would be removed")
        del self.log[index:]

    async def elections(self) -> None:
        while True:
            await asyncio.sleep(max(0.001, self.deadline - time.monotonic()))
            if time.monotonic() >= self.deadline:
                self.reset_timer()
                if self.role != "leader":
                    self.term, self.voted, self.role, self.leader = self.term + 1, ME, "candidate", None
                    self.persist()
                    for peer in self.peers:
                        self.spawn(self.canvass(peer, self.term))

    async def canvass(self, voter: Peer, term: int) -> None:
        while (self.role, self.term) == ("candidate", term):
            answer = await voter.call(op="vote", term=term, candidate=ME, last=self.last())
            if answer:
                self.see(answer["term"])
                if answer["ok"] and (self.role, self.term) == ("candidate", term):
                    self.lead()
                return
            await asyncio.sleep(HEARTBEAT)

    def lead(self) -> None:
        print("leader of term", self.term, flush=True)
        self.role, self.leader = "leader", ME
        for peer in self.peers:
            peer.next, peer.match, peer.round = len(self.log), 0, 0
            self.spawn(self.replicate(peer, self.term))
        if BUG != "figure8":
            self.log.append([self.term, None, 0])
            self.persist()
        self.first = len(self.log) - 1

    async def replicate(self, peer: Peer, term: int) -> None:
        while self.term == term:
            peer.work.clear()
            previous, entries, round = peer.next - 1, self.log[peer.next:], self.round
            answer = await peer.call(op="append", term=term, leader=ME, previous=previous,
                                     previous_term=self.log[previous][0], entries=entries, commit=self.commit)
            if answer:
                self.see(answer["term"])
                if self.term != term:
                    return
                peer.round = round
                if answer["ok"]:
                    peer.match = previous + len(entries)
                    peer.next = peer.match + 1
                    if self.log[peer.match][0] == term or BUG == "figure8":
                        self.apply(peer.match)
                else:
                    peer.next = max(1, min(previous, answer["length"]))
                    peer.work.set()
                self.notify()
            try:
                async with asyncio.timeout(HEARTBEAT):
                    await peer.work.wait()
            except TimeoutError:
                pass

    async def on_vote(self, term: int, candidate: str, last: list[int]) -> dict:
        self.see(term)
        ok = term == self.term and self.voted in (None, candidate) and last >= self.last()
        if ok:
            self.voted = candidate
            self.persist()
            self.reset_timer()
        return {"term": self.term, "ok": ok}

    async def on_append(self, term: int, leader: str, previous: int, previous_term: int,
                        entries: list, commit: int) -> dict:
        self.see(term)
        if term == self.term:
            if self.role == "leader":
                fatal("two leaders in one term")
            self.role, self.leader = "follower", leader
            self.reset_timer()
        ok = term == self.term and previous < len(self.log) and self.log[previous][0] == previous_term
        if ok and entries:
            for index, entry in enumerate(entries, previous + 1):
                if index < len(self.log) and self.log[index][0] != entry[0]:
                    self.truncate(index)
                if index == len(self.log):
                    self.log.append(entry)
            if BUG == "stale_append_truncates":
                self.truncate(previous + 1 + len(entries))
            self.persist()
        if ok:
            self.apply(min(commit, previous + len(entries)))
        return {"term": self.term, "ok": ok, "length": len(self.log)}

    async def answer_when(self, condition: "Callable[[], bool]") -> dict:
        term = self.term
        while self.term == term and not condition():
            await self.changed.wait()
        return {"value": self.total} if self.term == term else {"leader": self.leader}

    async def on_add(self, id: str, amount: int) -> dict:
        if self.role != "leader":
            return {"leader": self.leader}
        index = len(self.log)
        self.log.append([self.term, id, amount])
        self.persist()
        for peer in self.peers:
            peer.work.set()
        return await self.answer_when(lambda: self.commit >= index)

    async def on_read(self) -> dict:
        if self.role != "leader":
            return {"leader": self.leader}
        first = 0 if BUG == "read_before_noop" else self.first
        if BUG == "stale_leader_read":
            return await self.answer_when(lambda: self.commit >= first)
        round = self.round = self.round + 1
        for peer in self.peers:
            peer.work.set()
        return await self.answer_when(
            lambda: self.commit >= first and any(peer.round >= round for peer in self.peers))

    async def connection(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            while (line := await reader.readline()).endswith(b"\n"):
                request = json.loads(line)
                answer = await getattr(self, "on_" + request.pop("op"))(**request)
                writer.write(json.dumps(answer).encode() + b"\n")
        except OSError:
            pass
        writer.close()

async def main() -> None:
    raft = Raft()
    await asyncio.start_server(raft.connection, "0.0.0.0", 7000)
    await raft.elections()

asyncio.run(main())
