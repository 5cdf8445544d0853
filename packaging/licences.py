"""Collects the licences of the crates and of the standard library in a Rust program."""
import json
import re
import sys
from collections.abc import Callable
from html.parser import HTMLParser
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parent.parent
FILE_NAME = re.compile(r"LICEN[CS]E|COPYING|COPYRIGHT|NOTICE", re.IGNORECASE)


class PlainText(HTMLParser):
    """The text of an HTML document."""

    def __init__(self, document: str) -> None:
        super().__init__()
        self.text = ""
        self.feed(document)

    def handle_data(self, data: str) -> None:
        self.text += data


def licence_files(package: dict[str, Any]) -> list[Path]:
    """Returns the licences in a crate, as relative paths. Those in subfolders belong to code that it bundles."""
    folder = Path(package["manifest_path"]).parent
    # A local package may have a target folder and other packages below it.
    files = folder.glob("**/*" if package["source"] else "*")
    paths = [path.relative_to(folder) for path in files if path.is_file() and path.suffix != ".rs"]
    return sorted(path for path in paths if any(map(FILE_NAME.search, path.parts)))


def standard_text(package: dict[str, Any]) -> str | None:
    """Returns the text of the licence that a crate names, if that is one that we have."""
    choices = re.split(r" OR |/", package["license"] or "")
    if "MIT" in choices:
        holders = ", ".join(package["authors"]) or f"The authors of {package['name']}"
        ours = (ROOT / "LICENSE-MIT").read_text("utf-8")
        return f"Copyright (c) {holders}\n\n" + ours[ours.index("Permission is hereby granted") :]
    return (ROOT / "LICENSE-APACHE").read_text("utf-8") if "Apache-2.0" in choices else None


def crate_notice(package: dict[str, Any], is_release: bool) -> str:
    """Returns the licences of a package in the output of `cargo metadata`."""
    folder = Path(package["manifest_path"]).parent
    paths = licence_files(package)
    texts = [f"-- {path.as_posix()}\n\n{(folder / path).read_text('utf-8', 'replace')}" for path in paths]

    if not any(FILE_NAME.search(path.parts[0]) for path in paths):
        problem = f"{package['name']} has no licence file, and we lack the text of `{package['license']}`"
        if text := standard_text(package):
            texts.insert(0, f"-- The crate has no licence file. This is the standard text.\n\n{text}")
        elif is_release:
            sys.exit(f"error: {problem}")
        elif package["source"]:
            print(f"warning: {problem}", file=sys.stderr)
    return f"== {package['name']} {package['version']}: {package['license']}\n\n" + "\n".join(texts)


def library_notice(sysroot: Path) -> str:
    """Returns the copyright notices of the standard library, and the licences that they name."""
    folder = sysroot / "share/doc/rust"
    notices = PlainText((folder / "COPYRIGHT-library.html").read_text("utf-8")).text
    named = [path for path in sorted(folder.glob("licenses/*.txt")) if path.stem in notices]
    texts = [f"-- {path.stem}\n\n{path.read_text('utf-8')}" for path in named]
    return "\n".join(["== The standard library of Rust\n", re.sub(r"\n\s*\n", "\n\n", notices), *texts])


def third_party(
    run: Callable[..., str], selection: list[str], target: str, edges: str = "normal", is_release: bool = True
) -> str:
    """Returns the licences of everything in a program but our own crates.

    `run` returns the output of a command of the toolchain. `selection` has Cargo's arguments for the manifest
    and the features. A release fails if a licence is missing.
    """
    tree = run("cargo", "tree", *selection, f"--target={target}", f"--edges={edges},no-proc-macro", "--prefix=none")
    used = set(re.findall(r"^(\S+) v(\S+)", tree, re.MULTILINE))
    metadata = json.loads(run("cargo", "metadata", *selection, "--format-version=1", f"--filter-platform={target}"))

    def is_third_party(package: dict[str, Any]) -> bool:
        is_ours = package["source"] is None and Path(package["manifest_path"]).is_relative_to(ROOT)
        return (package["name"], package["version"]) in used and not is_ours

    notices = [crate_notice(package, is_release) for package in filter(is_third_party, metadata["packages"])]
    return "\n".join([*notices, library_notice(Path(run("rustc", "--print=sysroot").strip()))])
