"""Tests the contents of the release archive. It compiles nothing: the program and the playground are stand-ins."""
import contextlib
import io
import posixpath
import re
import runpy
import sys
import tarfile
import tempfile
import unittest
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

PACKAGING = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(PACKAGING))
import licences  # noqa: E402

build = SimpleNamespace(**runpy.run_path(str(PACKAGING / "build")))
playground = SimpleNamespace(**runpy.run_path(str(PACKAGING / "playground/build")))


def archive_files():
    """Returns the text of each file of the archive."""
    toolchain = SimpleNamespace(run=build.output)
    notices = playground.licences(toolchain, PACKAGING.parent / "crates/page/Cargo.toml", True)
    page = playground.packed("licences", notices.encode()).encode()
    with tempfile.TemporaryDirectory() as scratch:
        with mock.patch.dict(build.write_archive.__globals__, playground=lambda: page):
            path = build.write_archive(Path(scratch), {"version": "0"}, Path(__file__), build.licenses())
        with tarfile.open(path) as archive:
            return {it.name.split("/", 1)[1]: archive.extractfile(it).read().decode(errors="replace") for it in archive}


class Archive(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.files = archive_files()

    def test_every_crate_has_the_text_of_its_licence(self):
        for file, expected in [("LICENSE-THIRD-PARTY", "timely_bytes "), ("LICENSE-PLAYGROUND", "serde_json ")]:
            sections = re.split(r"^== ", self.files[file], flags=re.MULTILINE)[1:]
            for name in [expected, "The standard library"]:
                self.assertTrue(any(section.startswith(name) for section in sections), f"{file} lacks {name}")
            self.assertEqual([section for section in sections if len(section) < 500], [])

    def test_bundled_code_has_its_licence(self):
        self.assertTrue("Knockout" in self.files["LICENSE-THIRD-PARTY"])

    def test_no_link_leads_outside(self):
        folders = {str(folder) for path in self.files for folder in Path(path).parents}
        links = [
            (page, posixpath.normpath(posixpath.join(posixpath.dirname(page), link)))
            for page, text in self.files.items()
            if page.endswith(".md")
            for link in re.findall(r"\]\((?!https?:)([^)#\s]+)", text)
        ]
        self.assertGreater(len(links), 100)
        self.assertEqual([link for link in links if link[1] not in self.files and link[1] not in folders], [])

    def test_the_answers_of_the_course_stay_out(self):
        self.assertEqual([path for path in self.files if re.search(r"tests/answers\b", path)], [])


class MissingLicence(unittest.TestCase):
    def test_it_stops_a_release_but_not_the_playground_of_a_user(self):
        with tempfile.TemporaryDirectory() as folder:
            package = {"name": "x", "version": "1", "license": "Zlib", "source": "registry"}
            package["manifest_path"] = f"{folder}/Cargo.toml"
            with self.assertRaises(SystemExit):
                licences.crate_notice(package, is_release=True)
            with contextlib.redirect_stderr(io.StringIO()) as printed:
                licences.crate_notice(package, is_release=False)
            self.assertIn("Zlib", printed.getvalue())


if __name__ == "__main__":
    unittest.main()
