#!/usr/bin/env python3
"""Checks every model, and explores each of its deep scenarios up to a state limit.

    .ci/deep.py PROGRAM [MODEL...]

Fails on a violation, and on an inconclusive command that tests/skipped/ does not list. With
GOLDENS=write, lists those commands instead.
"""

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any

STATES = 2_000_000
LIST = Path(__file__).parent.parent / f"tests/skipped/deep-{STATES}.txt"
HOLDS, INCONCLUSIVE = 0, 3


def commands(model: dict[str, Any]) -> list[str]:
    name = model["name"]
    deep = [it["name"] for it in model["scenarios"] if it["engine"] == "explore_deep"]
    return [f"check {name}", *(f"explore {name} --scenario {it} --states {STATES}" for it in deep)]


def is_inconclusive(program: str, command: str) -> bool:
    arguments = [program, *command.split(), "--no-save", "--no-progress"]
    code = subprocess.run(arguments, check=False).returncode
    if code not in (HOLDS, INCONCLUSIVE):
        sys.exit(f"`{command}` exits with {code}")
    return code == INCONCLUSIVE


def main(program: str, *names: str) -> None:
    catalog = json.loads(subprocess.check_output([program, "list", "--json"]))
    models = {model["name"]: model for model in catalog["models"]}
    if unknown := set(names) - set(models):
        sys.exit(f"{program} has no model {', '.join(sorted(unknown))}")
    selected = names or tuple(models)

    tried = [command for name in selected for command in commands(models[name])]
    skipped = [command for command in tried if is_inconclusive(program, command)]
    print(f"{len(skipped)} of {len(tried)} commands are inconclusive:", *skipped, sep="\n")

    listed = LIST.read_text().splitlines() if LIST.exists() else []
    if os.environ.get("GOLDENS") == "write":
        others = [command for command in listed if command.split()[1] not in selected]
        LIST.write_text("".join(f"{command}\n" for command in sorted(others + skipped)))
    elif added := [command for command in skipped if command not in listed]:
        advice = f"if that is intended, run `GOLDENS=write .ci/deep.py {program}`"
        sys.exit("\n".join([f"{LIST} does not list these; {advice}:", *added]))


if __name__ == "__main__":
    main(*sys.argv[1:])
