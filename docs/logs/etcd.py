"""Translates a trace of etcd's Raft into a log for `splitbrain check-log`: etcd.py TRACE > LOG.

etcd starts in term 1 with five entries that name the members, the model with none, so terms and
indexes are shifted. The trace omits the commands, so each becomes `add 1`.

The script stops before the tenth node. It omits the entries of appends, appends that etcd does not
accept, heartbeat responses, followers' commit indexes, and one commit index of the leader during a
change.
"""

import json
import sys
from collections.abc import Iterator
from typing import Any

Json = dict[str, Any]
KINDS = {"MsgVote": "request_vote", "MsgApp": "append", "MsgHeartbeat": "append"}
KINDS |= {"MsgVoteResp": "vote", "MsgAppResp": "appended", "MsgHeartbeatResp": "appended"}


def shifted(**numbers: int) -> Json:
    return {name: max(it - (1 if "term" in name else 5), 0) for name, it in numbers.items()}


def begins_step(event: Json) -> bool:
    """Whether the event shows the state between steps. A leader's first entry does not."""
    is_command = event["name"] == "Replicate" and event["log"] > 5
    return bool(is_command or event["name"].startswith(("Receive", "Ready", "ChangeConf")))


def by_old_members(events: list[Json]) -> Iterator[int]:
    """Commit indexes reached after a change was committed, but before the leader applied it."""
    change, commit = sys.maxsize, 0
    for it in (it for it in events if it["role"] == "StateLeader"):
        if change <= commit < it["state"]["commit"]:
            yield it["state"]["commit"]
        commit, marks = it["state"]["commit"], {"ChangeConf": it["log"] + 1}
        change = sys.maxsize if it["name"] == "ApplyConfChange" else marks.get(it["name"], change)


def translate(events: list[Json]) -> Iterator[Json]:
    untold = set(by_old_members(events))  # The model's leader changes members as it commits.
    cause: dict[str, str] = {}  # the event that started each node's current step
    fresh: list[Json] = []  # appends that were sent because their entry was new
    unread: list[Json] = []  # responses to appends that were not accepted

    def commit(index: int) -> Json:
        return {} if index in untold else shifted(commit=index)

    def state(event: Json) -> Json:
        own, role = event["state"], event["role"].removeprefix("State").lower()
        told = {"role": role, "voted_for": int(own["vote"]) or None}
        told |= shifted(term=own["term"], last_index=event["log"])
        # etcd sends a new commit index at once; the model sends it with its next message.
        return {"state": told if role == "follower" else told | commit(own["commit"])}

    for at, event in enumerate(events):
        me, name, msg = event["nid"], event["name"], event.get("msg", {})
        node, kind, sends = {"node": int(me)}, msg.get("type"), name.startswith("Send")
        later = [it for it in events[at + 1 :] if it["nid"] == me]
        after = next((state(it) for it in later if begins_step(it)), {})
        if begins_step(event) or name == "BecomeLeader":
            cause[me] = name
        if name == "InitState":
            yield node | {"life": "start"}
        elif name == "BecomeCandidate":
            yield node | {"timeout": "election"} | after
        elif name == "BecomeLeader":
            yield node | {"event": "elected"} | shifted(term=event["state"]["term"])
        elif name == "Replicate" and begins_step(event):
            request = {"client": "c1", "serial": at + 1, "command": {"add": 1}}
            yield node | {"input": {"command": request}} | after
        elif name == "ChangeConf":
            (change,) = event["prop"]["cc"]["changes"]
            if int(change["nid"]) > 9:  # The model has nine nodes at most.
                return
            verb = {"AddNewServer": "voter", "RemoveServer": "remove"}[change["action"]]
            wish = {verb: f"n{int(change['nid']) - 1}"}
            request = {"client": "c0", "serial": at + 1, "command": wish}
            yield node | {"input": {"change": request}} | after
        elif sends and kind == "MsgApp":  # etcd sends more appends, from other indexes.
            fresh += [msg] if cause[me] in ("Replicate", "ChangeConf", "BecomeLeader") else []
        elif sends and kind == "MsgHeartbeat":
            if msg["to"] == next(it for it in event["conf"][0] if it != me):  # once per round
                yield node | {"timeout": "heartbeat"} | state(event)
        elif sends and cause.get(me) == "unread":
            unread.append(msg)
        elif msg and msg["from"] != msg["to"] and (sends or msg not in unread):
            said = shifted(term=msg["term"])
            if kind == "MsgVote":
                said |= shifted(last_index=msg["index"], last_term=msg["logTerm"])
            elif kind == "MsgVoteResp":
                said["granted"] = not msg["reject"]
            elif kind == "MsgApp":
                is_early = msg["index"] > event["log"]
                if is_early or msg["index"] < event["state"]["commit"]:
                    cause[me] = "unread"  # The model sends none early, and accepts late ones.
                    continue
                said |= commit(msg["commit"]) if msg in fresh else {}
            elif kind == "MsgAppResp":
                said |= shifted(matched=msg["index"])
            elif kind == "MsgHeartbeat":
                said["entries"] = 0
            elif not sends:  # A heartbeat response advances `matched` only in the model.
                continue
            verb, peer = ("send", "to") if sends else ("receive", "from")
            what = "rejected" if kind == "MsgAppResp" and msg["reject"] else KINDS[msg["type"]]
            yield node | {verb: what, peer: int(msg[peer])} | said | ({} if sends else after)


if __name__ == "__main__":
    with open(sys.argv[1], encoding="utf-8") as trace:
        for line in translate([json.loads(text)["event"] for text in trace]):
            print(json.dumps(line, separators=(",", ":")))
