"""CI's cache of compiled dependencies, with a stand-in for the compiler."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
BUILD = """
. scripts/lib.sh
ROOT=$1
. scripts/testing/cache.sh
build() {
    mkdir -p "$ROOT"/.build/{checkouts,precompiled,repositories,target}
    ln -sfn target "$ROOT/.build/release"
    touch "$ROOT"/.build/{build.db,release.yaml,workspace-state.json} "$ROOT/.build/release/$1"
}
rm -rf "$ROOT/.build"
with_cached_dependencies build "$2" >&2
ls "$ROOT/.build/release/"
"""


class Dependencies(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.root / "Sources").mkdir()

    def build(self, name, **packages):
        """Returns the names of this build and of those that it started from."""
        (self.root / "Package.swift").write_text("".join(
            f'.package(\n    url: "https://example.invalid/{package}", exact: {pin}),\n'
            for package, pin in packages.items()
        ))
        return subprocess.check_output(
            ["bash", "-c", BUILD, "build", self.root, name], cwd=ROOT, text=True, timeout=120,
            env={**os.environ, "XDG_CACHE_HOME": str(self.root / "cache")},
        ).split()

    def test_added_and_removed_packages_keep_the_others(self):
        self.build("a", one='"1.0.0"', two='"1.0.0"')
        self.assertEqual(self.build("b", one='"1.0.0"'), ["a", "b"])
        self.assertEqual(self.build("c", one='"1.0.0"', three='"1.0.0"'), ["a", "b", "c"])

    def test_a_changed_package_replaces_the_entry(self):
        self.build("a", one='"1.0.0"', two='"1.0.0"')
        self.assertEqual(self.build("b", one='"1.0.0"', two='"1.0.1"'), ["b"])
        self.assertEqual(self.build("c", one='"1.0.0"', two='"1.0.1", traits: []'), ["c"])
        self.assertEqual(self.build("d", one='"1.0.0"', two='"1.0.1", traits: []'), ["c", "d"])
