#!/usr/bin/env python3
"""Removes `#[test]` from the old tests that another folder has too, so that each runs once.

    .ci/unique_tests.py CURRENT OLD...

Two tests are the same if their code is, and that of everything in their file that they use. The files
must be formatted by rustfmt. A test without its attribute is still compiled.
"""

import re
import sys
from pathlib import Path

TEST = re.compile(r"^#\[(test|should_panic.*)\]\n", re.MULTILINE)
NAME = re.compile(
    r"^(?:pub\S* )?(?:const fn|fn|struct|enum|type|const|static|trait|mod) (\w+)", re.MULTILINE
)


def items(text: str) -> list[str]:
    """Splits a file before each item that follows an empty line."""
    return re.split(r"(?<=\n\n)(?=\S)", text)


def code(item: str) -> str:
    return re.sub(r"^\s*//.*\n", "", item, flags=re.MULTILINE).strip()


def words(text: str) -> set[str]:
    return set(re.findall(r"\w+", text))


def with_helpers(test: str, helpers: list[str]) -> frozenset[str]:
    """Returns a test with the items that it may use. Imports are left to the compiler."""
    defined = {name for helper in helpers for name in NAME.findall(helper)}
    used = {test}
    while True:
        names = words(" ".join(used))
        found = set(used)
        for helper in helpers:
            owners = set(NAME.findall(helper))
            if header := re.search(r"^impl\b[^{]*", helper, re.MULTILINE):
                owners = words(header[0]) & defined
            # An item without a name, such as a macro, may affect any test.
            if not owners or owners & names:
                found.add(helper)
        if found == used:
            return frozenset(used)
        used = found


def main(current: str, *old: str) -> None:
    seen: set[frozenset[str]] = set()
    repeated = 0
    for folder in (current, *old):
        declared = None if folder == current else (Path(folder) / "../../mod.rs").read_text()
        for file in sorted(Path(folder).rglob("*.rs")):
            module = file.relative_to(folder).parts[0].removesuffix(".rs")
            # Another version's copy of this file is compiled in its place.
            if declared is not None and f"::{module};" in declared:
                continue
            parts = items(file.read_text())
            helpers = [code(part) for part in parts if "#[test]\n" not in part]
            helpers = [it for it in helpers if it and not it.startswith("use ")]
            for index, part in enumerate(parts):
                # Another test may run one that is ignored.
                if not TEST.search(part) or "#[ignore" in part:
                    continue
                key = with_helpers(code(part), helpers)
                if key in seen:
                    parts[index] = TEST.sub("", part)
                    repeated += 1
                seen.add(key)
            if folder != current:
                file.write_text("".join(parts))
    print(f"{repeated} old tests are repetitions, and are only compiled")


if __name__ == "__main__":
    main(*sys.argv[1:])
