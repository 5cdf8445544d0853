#!/usr/bin/env python3
"""Checks that the known bugs have not become harder to find or to shrink.

PROGRAM is a `splitbrain` with the feature `databases`. It may be that of an earlier version.
With --drafts, the model `drafts` stands for the bugs in tests/guard, under the default check.
The exit code is 1 if the results are worse than the table by more than other seeds would explain.
"""

import argparse
import json
import math
import os
import statistics
import subprocess
import sys
import zlib
from collections import Counter
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import astuple, dataclass
from pathlib import Path
from typing import Any

TABLE = Path(__file__).parent.parent / "tests/tables/guard.md"
DRAFTS = "drafts"

# Each bug is found and shrunk with this many seeds. Cheap bugs are found with more.
MIN_SEEDS = 5
MAX_SEEDS = 15
# One check of a draft can take a minute.
MIN_DRAFT_SEEDS = 3
ENOUGH_STEPS = 1_000_000
MAX_RUNS = 20_000
# A few seeds lead to a flood of messages, or to a trace that takes minutes to shrink.
CPU_SECONDS = 25
# Simulation heals every fault, and this bug needs one that lasts.
ONLY_EXPLORED = {("raft_extensions", "pre-vote-mutual-block")}

# This is added to both sides of a ratio. Below it, only the length of the first run matters.
FEW_STEPS = 2_000
# The tolerances in standard errors. The first is larger, because it applies to hundreds of bugs.
FOR_ONE_BUG = 4.5
FOR_ALL_BUGS = 3.0

INTRODUCTION = f"""\
# How soon simulation finds each bug, and how far it shrinks it

`.ci/slow guard` compares the current code with this table, which `.ci/guard.py PROGRAM --record` writes.
The figures are counts, so they do not depend on the machine, except in rows with an interrupted simulation.

- **seeds**: the number of simulations. There are at least {MIN_SEEDS}, and up to {MAX_SEEDS} until they have taken {ENOUGH_STEPS:,} steps.
- **found**: those that violate the bug's own invariant within {MAX_RUNS:,} timed runs.
- **interrupted**: those that had not ended after {CPU_SECONDS} CPU seconds. They count with their finished runs, and with the length that shrinking had reached.
- **steps to find**: the steps of all their runs, for each failure.
- **median**, **longest**: the steps of the shrunk counterexamples of the first {MIN_SEEDS} seeds.

The rows of `{DRAFTS}` are default checks of the models in `tests/guard/`, with at least {MIN_DRAFT_SEEDS} seeds. Only its budget ends a check, and each failure is shrunk.
[guard-kinds.md](guard-kinds.md) divides their steps and failures by the kind of run.

| model | bug | seeds | found | interrupted | steps to find | median | longest |
|---|---|--:|--:|--:|--:|--:|--:|
"""

KINDS_INTRODUCTION = """\
# What each kind of run costs and finds

These are the runs behind the rows of `drafts` in [guard.md](guard.md), and are recorded with them.
Each run counts once for its [kind](../../src/simulate/plan/table.rs), and once for its scale.
A check ends at its first failure, so a row without failures may only have been slower than another.

| draft | row | steps | share of steps | failures |
|---|---|--:|--:|--:|
"""

Bug = tuple[str, str]


@dataclass(frozen=True)
class Row:
    seeds: int
    found: int
    interrupted: int
    steps: int
    median: int
    longest: int


FIGURES: dict[str, Callable[[Row], int]] = {
    "steps to find": lambda row: row.steps + FEW_STEPS,
    "median length": lambda row: row.median + 1,
    "longest length": lambda row: row.longest + 1,
}


def cpu_seconds(pid: int) -> float:
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def call(program: str, *arguments: object) -> Any:
    """Returns the JSON report of a command, with the added key `interrupted`."""
    command = [program, *map(str, arguments), "--json"]
    process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    interrupted = False
    while True:
        try:
            output, errors = process.communicate(timeout=1)
            break
        except subprocess.TimeoutExpired:
            # `--time` would make the result depend on the load of the machine.
            if not interrupted and cpu_seconds(process.pid) >= CPU_SECONDS:
                process.terminate()
                interrupted = True
    if process.returncode not in (0, 1, 3, 4):
        sys.exit(f"`{' '.join(command)}` failed:\n{output}{errors}")
    return json.loads(output) | {"interrupted": interrupted}


def known_bugs(program: str, models: list[str]) -> dict[Bug, str]:
    """Returns the invariant of each bug of these models, or of all."""
    models = models or [model["name"] for model in call(program, "list")["models"]]
    return {
        (model, bug["name"]): bug["invariant"]
        for model in models
        if model != DRAFTS
        for bug in call(program, "list", model)["models"][0]["bugs"]
        if (model, bug["name"]) not in ONLY_EXPLORED
    }


def measure(program: str, bug: Bug, invariant: str, series: int) -> Row:
    model, name = bug
    seeds = found = interrupted = steps = 0
    lengths = []
    while seeds < MIN_SEEDS or (seeds < MAX_SEEDS and steps < ENOUGH_STEPS and not interrupted):
        # With the same seeds, the bugs of a model would all be lucky or unlucky together.
        seed = zlib.crc32(f"{model} {name} {series} {seeds}".encode())
        shrinks = seeds < MIN_SEEDS
        flags = ["--runs", MAX_RUNS, "--threads", 1, "--no-save"]
        flags += [] if shrinks else ["--no-shrink"]
        report = call(program, "simulate", model, "--bug", name, "--only", invariant, "--seed", seed, *flags)
        seeds += 1
        interrupted += report["interrupted"]
        steps += report["tally"]["steps"] + (report.get("tail") or {}).get("steps", 0)
        failure = report.get("failure")
        if failure and failure["invariant"] == invariant:
            found += 1
            if shrinks:
                lengths.append((failure["counterexample"] or failure)["steps"])
    lengths = lengths or [0]
    return Row(seeds, found, interrupted, steps // max(found, 1), statistics.median_high(lengths), max(lengths))


def call_drafts(program: str, *arguments: str) -> Any:
    return json.loads(subprocess.check_output([program, *arguments]))


def check_draft(program: str, name: str, series: int) -> list[Any]:
    """Returns the report of each seed."""
    reports: list[Any] = []
    while len(reports) < MIN_DRAFT_SEEDS or (len(reports) < MAX_SEEDS and total_steps(reports) < ENOUGH_STEPS):
        seed = zlib.crc32(f"{DRAFTS} {name} {series} {len(reports)}".encode())
        reports.append(call_drafts(program, name, str(seed)))
    return reports


def total_steps(reports: list[Any]) -> int:
    return sum(cost["steps"] for report in reports for cost in report["costs"]["kind"].values())


def draft_row(reports: list[Any]) -> Row:
    lengths = [report["length"] for report in reports if report["length"] is not None]
    found = len(lengths)
    steps = total_steps(reports) // max(found, 1)
    return Row(len(reports), found, 0, steps, statistics.median_high(lengths or [0]), max(lengths, default=0))


def format_kinds(draft: str, reports: list[Any]) -> str:
    steps: Counter[str] = Counter()
    failures: Counter[str] = Counter()
    for report in reports:
        for part, costs in report["costs"].items():
            for name, cost in costs.items():
                steps[f"{part} `{name}`"] += cost["steps"]
                failures[f"{part} `{name}`"] += cost["failures"]

    total = total_steps(reports)
    return "".join(
        f"| {draft} | {row} | {steps[row]:,} | {steps[row] / total:.0%} | {failures[row]} |\n" for row in sorted(steps)
    )


def decline(old: Row, new: Row | None) -> str | None:
    """Returns what has become worse for one bug."""
    if new is None:
        return "the program does not have it"
    if new.found == 0:
        return "it is not found"
    # The steps until a failure are about exponentially distributed, which gives this error of the logarithm.
    error = math.sqrt(1 / max(old.found, 1) + 1 / new.found)
    if math.log((new.steps + FEW_STEPS) / (old.steps + FEW_STEPS)) > FOR_ONE_BUG * error:
        return f"it takes {new.steps:,} steps to find, instead of {old.steps:,}"
    if new.median > 1.5 * old.longest + 2:
        return f"it usually shrinks to {new.median} steps, instead of at most {old.longest}"
    return None


def compare(old: dict[Bug, Row], new: dict[Bug, Row]) -> list[str]:
    """Prints the overall ratios, and returns the declines."""
    declines = [f"{' '.join(bug)}: {why}" for bug in old if (why := decline(old[bug], new.get(bug)))]
    common = [bug for bug in old if bug in new and old[bug].found and new[bug].found]
    if len(common) < 2:
        return declines
    for name, figure in FIGURES.items():
        changes = [math.log(figure(new[bug]) / figure(old[bug])) for bug in common]
        mean = statistics.mean(changes)
        limit = FOR_ALL_BUGS * statistics.stdev(changes) / math.sqrt(len(changes))
        summary = f"{name}: {math.exp(mean):.3f} times the table's; other seeds explain up to {math.exp(limit):.3f}"
        print(f"{summary} (geometric mean of {len(common)} bugs)")
        if mean > limit:
            declines.append(summary)
    return declines


def read(table: Path) -> dict[Bug, Row]:
    lines = table.read_text(encoding="utf-8-sig").splitlines() if table.exists() else []
    rows = [line.replace("|", " ").replace(",", "").split() for line in lines if line.startswith("|")]
    return {(model, name): Row(*map(int, counts)) for model, name, *counts in rows[2:]}


def format_row(bug: Bug, row: Row) -> str:
    return f"| {' | '.join([*bug, *(f'{count:,}' for count in astuple(row))])} |\n"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", metavar="PROGRAM")
    parser.add_argument("models", metavar="MODEL", nargs="*", help="measure only these models")
    parser.add_argument("--drafts", metavar="PATH", help="the example `drafts`, which needs the feature `thorough`")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), help="the number of bugs to measure at once")
    parser.add_argument("--table", type=Path, default=TABLE)
    parser.add_argument("--series", type=int, default=0, help="use other seeds than those of the table")
    parser.add_argument("--record", action="store_true", help="write the table, unless there is a decline")
    options = parser.parse_args()
    if DRAFTS in options.models and not options.drafts:
        parser.error(f"the model `{DRAFTS}` needs --drafts")
    has_drafts = options.drafts and (not options.models or DRAFTS in options.models)

    table = read(options.table)
    bugs = known_bugs(options.program, options.models)
    drafts = call_drafts(options.drafts) if has_drafts else []
    new: dict[Bug, Row] = {}
    kinds = ""
    with ThreadPoolExecutor(options.jobs) as pool:
        rows = pool.map(lambda bug: measure(options.program, bug, bugs[bug], options.series), bugs)
        for bug, row in zip(bugs, rows):
            new[bug] = row
            print(format_row(bug, row), end="", flush=True)

        checks = pool.map(lambda name: check_draft(options.drafts, name, options.series), drafts)
        for name, reports in zip(drafts, checks):
            new[DRAFTS, name] = draft_row(reports)
            kinds += format_kinds(name, reports)
            print(format_row((DRAFTS, name), new[DRAFTS, name]), end="", flush=True)
    if has_drafts:
        print(f"\n{KINDS_INTRODUCTION}{kinds}")

    old = {bug: row for bug, row in table.items() if not options.models or bug[0] in options.models}
    old = {bug: row for bug, row in old.items() if has_drafts or bug[0] != DRAFTS}
    problems = compare(old, new)
    if not options.record:
        problems += [f"{' '.join(bug)}: it is not in the table; use --record" for bug in new if bug not in old]
    if problems:
        sys.exit("\n".join(problems))
    if options.record:
        options.table.write_text(INTRODUCTION + "".join(format_row(*entry) for entry in (table | new).items()))
        if has_drafts:
            options.table.with_name("guard-kinds.md").write_text(KINDS_INTRODUCTION + kinds)


if __name__ == "__main__":
    main()
