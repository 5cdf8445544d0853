#!/usr/bin/env python3
"""Empties the files of an old test program that today's has too, so that each is compiled once.

    .ci/changed_tests.py CURRENT OLD

A file stays if one of its items has changed or is gone, or if such a file may use it.
"""

import re
import sys
from pathlib import Path


def items(file: Path) -> set[str]:
    """Returns the items of a file, without comments."""
    text = file.read_text() if file.exists() else ""
    text = re.sub(r"^ *//.*\n", "", text, flags=re.MULTILINE)
    return set(re.split(r"\n\n+(?=\S)", text.strip())) - {""}


def used_names(file: Path) -> set[str]:
    """Returns the names in a file that may be those of the program's modules."""
    paths = re.findall(r"\b(?:super|self|crate)::[^;(]*|(?<!:)\b\w+::", file.read_text())
    return set(re.findall(r"\w+", " ".join(paths)))


def main(current: Path, old: Path) -> None:
    unused = {
        file: file.parent if file.stem in ("mod", "main") else file.with_suffix("")
        for file in old.rglob("*.rs")
    }
    needed = [file for file in unused if items(file) - items(current / file.relative_to(old))]
    while needed:
        user = needed.pop()
        if unused.pop(user, None):
            names = used_names(user)
            for file, module in unused.items():
                if module in user.parents or module.name in names:
                    needed.append(file)
    for file in unused:
        file.write_text("")


if __name__ == "__main__":
    main(*map(Path, sys.argv[1:]))
