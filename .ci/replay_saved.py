#!/usr/bin/env python3
"""Checks that tests/saved/facts.jsonl has every stored counterexample, and replays those of bundled models.

    .ci/replay_saved.py PROGRAM VERSION...

tests/saved/README.md describes the facts.
"""

import json
import re
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

FORMAT = '"format": *"splitbrain-counterexample"'


def git(*arguments: str, stdin: str = "") -> str:
    return subprocess.run(["git", *arguments], input=stdin, stdout=subprocess.PIPE, text=True, check=True).stdout


def stored_files(versions: list[str]) -> list[str]:
    """Returns the counterexamples of the versions as `VERSION:PATH`, and those of tests/saved as paths."""
    released = git("grep", "-l", FORMAT, *versions, "--", "*.json", ":!.ci", ":!tests/saved")
    return (released + git("grep", "-l", "--untracked", FORMAT, "--", "tests/saved/*.json")).splitlines()


def identities(files: list[str]) -> dict[str, str]:
    """Returns the hash of each file's content."""
    released = [file for file in files if ":" in file]
    saved = [file for file in files if ":" not in file]
    hashes = git("rev-parse", *released) + git("hash-object", *saved)
    return dict(zip(released + saved, hashes.split(), strict=True))


def replay(program: str, facts: dict[str, Any]) -> str | None:
    """Returns how the replay of a file departs from its facts."""
    name = facts["file"]
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "file.json")
        path.write_text(git("show", name) if ":" in name else Path(name).read_text())
        done = subprocess.run([program, "replay", path, "--json"], cwd=folder, capture_output=True, text=True, check=False)
    if done.returncode != facts["replay"]:
        return f"{done.stdout}{done.stderr}the replay of {name} exits with {done.returncode} instead of {facts['replay']}"
    if facts.get("as_recorded") and not re.search('"as_recorded": ?true', done.stdout):
        return f"{done.stdout}{name} does not replay to its recorded violation"
    return None


def main(program: str, versions: list[str]) -> int:
    recorded = [json.loads(line) for line in Path("tests/saved/facts.jsonl").read_text().splitlines()]
    known = set(identities([facts["file"] for facts in recorded]).values())
    stored = identities(stored_files(versions))
    problems = [f"facts.jsonl lacks {file}" for file, identity in stored.items() if identity not in known]

    replayable = [facts for facts in recorded if "replay" in facts]
    problems += filter(None, (replay(program, facts) for facts in replayable))
    print(*problems, f"replayed {len(replayable)} of {len(recorded)} stored counterexamples", sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1], sys.argv[2:]))
