#!/usr/bin/env python3
"""Tests the checks of the bundled models. Run it in the root of the repository.

    mutants.py build TABLE PROGRAM          builds a command line that has every mutant of TABLE
    mutants.py check TABLE PROGRAM          fails unless `check` finds a violation in each mutant
    mutants.py parameters PROGRAM COUNT     fails if random parameters raise a false alarm

`MUTANT=n PROGRAM ...` runs the n-th mutant, counted from 1. See mutants.toml for the format of TABLE.
"""

import json
import os
import random
import re
import resource
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path
from typing import Any

Mutants = list[tuple[int, dict[str, str]]]

CPU_SECONDS = int(os.environ.get("CPU_SECONDS", 30))
FLAGS = ["--threads", "1", "--memory", "2G", "--no-save"]
VERDICTS = {0: "passed", 1: "violated", 2: "refused", 3: "inconclusive", 4: "vacuous", -9: "unfinished"}
SWITCH = """
fn mutant() -> u32 {
    static ID: std::sync::OnceLock<u32> = std::sync::OnceLock::new();
    *ID.get_or_init(|| std::env::var("MUTANT").map_or(0, |id| id.parse().unwrap()))
}
"""


def read(table: str) -> Mutants:
    return list(enumerate(tomllib.loads(Path(table).read_text())["mutant"], 1))


def mutate(source: str, mutants: Mutants) -> str:
    """Puts each mutant behind a switch. Mutants may nest, but must not overlap otherwise."""
    insertions = []
    for number, mutant in mutants:
        old, new = mutant["old"].strip(), mutant["new"]
        after, pattern = (r"\s+".join(map(re.escape, text.split())) for text in (mutant.get("after", ""), old))
        found = list(re.finditer(f"{after}.*?({pattern})" if after else f"({pattern})", source, re.S))
        if len(found) != 1:
            sys.exit(f"mutant {number}: `{old}` matches {len(found)} places in {mutant['file']}, instead of one")
        start, end = found[0].span(1)
        left, right = ("", "") if old.endswith(";") else ("(", ")")
        insertions.append((start, -end, number, f"{left}if mutant() == {number} {{ {new} }} else {{ "))
        insertions.append((end, -start, -number, f" }}{right}"))
    for at, *_, text in sorted(insertions, reverse=True):
        source = source[:at] + text + source[at:]
    return "#![allow(unused_parens)] " + source + SWITCH


def build(table: str, program: str) -> None:
    """Edits the sources in place and restores them, so that Cargo reuses the engine."""
    mutants = read(table)
    sources = {mutant["file"]: Path(mutant["file"]).read_text() for _, mutant in mutants}
    try:
        for file, source in sources.items():
            Path(file).write_text(mutate(source, [pair for pair in mutants if pair[1]["file"] == file]))
        subprocess.run(["cargo", "build", "--locked", "--bin", "splitbrain"], check=True)
        shutil.move(Path(os.environ.get("CARGO_TARGET_DIR", "target"), "debug/splitbrain"), program)
    finally:
        for file, source in sources.items():
            Path(file).write_text(source)


def run(command: list[str], mutant: int = 0, seconds: int = CPU_SECONDS) -> tuple[str, str, float]:
    """Returns the verdict, the output and the CPU time. A mutant is stopped at its first violation."""
    child = subprocess.Popen(
        command + FLAGS, env={**os.environ, "MUTANT": str(mutant)}, text=True,
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
        preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_CPU, (seconds, seconds)))
    output, verdict = "", None
    for line in child.stdout or []:
        output += line
        if mutant and (line.startswith("✗") or line.endswith("; shrinking\n")):
            verdict = "violated"
            os.kill(child.pid, 9)
            break
    _, status, usage = os.wait4(child.pid, 0)
    child.returncode = os.waitstatus_to_exitcode(status)
    return verdict or VERDICTS.get(child.returncode, "crashed"), output, usage.ru_utime + usage.ru_stime


def check(table: str, program: str) -> None:
    missed = 0
    for number, mutant in read(table):
        verdict, output, seconds = run([program, "check", mutant["model"]], number)
        found = output.splitlines()[-1] if verdict == "violated" else mutant["old"]
        print(number, mutant["model"], verdict, f"{seconds:.1f} s", found, sep="\t", flush=True)
        missed += verdict != "violated"
    if missed:
        sys.exit(f"{missed} mutants were missed")


def random_arguments(model: dict[str, Any], rng: random.Random) -> list[str]:
    scenario = rng.choice([one for one in model["scenarios"] if one["engine"] != "explore_deep"])
    arguments = [scenario["engine"], model["name"], "--scenario", scenario["name"]]
    for parameter in rng.sample(model["parameters"], min(rng.randint(1, 4), len(model["parameters"]))):
        name, least, most = parameter["name"], parameter["least"], parameter["most"]
        value = scenario["settings"].get(name, parameter["default"]) + rng.choice([-1, 1, 1, 2])
        if rng.random() < 0.2:
            value = rng.choice([least, most, rng.randint(least, most)])
        arguments += [f"--{name}", str(min(max(value, least), most))]
    simulates = scenario["engine"] == "simulate"
    return arguments + (["--runs", "10", "--no-shrink"] if simulates else ["--states", "20000"])


def parameters(program: str, count: str) -> None:
    """A violation is a false alarm, unless its report names an assumption that the parameters break."""
    models = json.loads(subprocess.check_output([program, "list", "--json"]))["models"]
    alarms = 0
    for seed in range(int(count)):
        arguments = random_arguments(models[seed % len(models)], random.Random(seed))
        verdict, output, _ = run([program, *arguments], seconds=3)
        if verdict == "violated" and "break the assumption" in " ".join(output.split()):
            verdict = "explained"
        print(seed, verdict, " ".join(arguments), sep="\t", flush=True)
        alarms += verdict in ("violated", "crashed")
    if alarms:
        sys.exit(f"{alarms} false alarms")


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["build", table, program]:
            build(table, program)
        case ["check", table, program]:
            check(table, program)
        case ["parameters", program, count]:
            parameters(program, count)
        case _:
            sys.exit(__doc__)
