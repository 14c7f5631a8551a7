"""CI's cache of compiled dependencies and of whole builds, with a stand-in for the compiler."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
COMPILER = """
. scripts/lib.sh
ROOT=$1
. scripts/testing/cache.sh
build() {
    mkdir -p "$ROOT"/.build/{checkouts,precompiled,repositories,target}
    ln -sfn target "$ROOT/.build/release"
    touch "$ROOT"/.build/{build.db,release.yaml,workspace-state.json} "$ROOT/.build/release/$1"
}
rm -rf "$ROOT/.build"
"""


def builds_after(script, root, name):
    """Returns the names of this build and of those that it started from."""
    return subprocess.check_output(
        ["bash", "-c", f'{COMPILER}{{ {script}; }} >&2; ls "$ROOT/.build/release/"', "build", root, name],
        cwd=ROOT, text=True, timeout=120, env={**os.environ, "XDG_CACHE_HOME": str(root / "cache")},
    ).split()


class Dependencies(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.root / "Sources").mkdir()

    def build(self, name, **packages):
        (self.root / "Package.swift").write_text("".join(
            f'.package(\n    url: "https://example.invalid/{package}", exact: {pin}),\n'
            for package, pin in packages.items()
        ))
        return builds_after('with_cached_dependencies build "$2"', self.root, name)

    def test_added_and_removed_packages_keep_the_others(self):
        self.build("a", one='"1.0.0"', two='"1.0.0"')
        self.assertEqual(self.build("b", one='"1.0.0"'), ["a", "b"])
        self.assertEqual(self.build("c", one='"1.0.0"', three='"1.0.0"'), ["a", "b", "c"])

    def test_a_changed_package_replaces_the_entry(self):
        self.build("a", one='"1.0.0"', two='"1.0.0"')
        self.assertEqual(self.build("b", one='"1.0.0"', two='"1.0.1"'), ["b"])
        self.assertEqual(self.build("c", one='"1.0.0"', two='"1.0.1", traits: []'), ["c"])
        self.assertEqual(self.build("d", one='"1.0.0"', two='"1.0.1", traits: []'), ["c", "d"])


class WholeBuilds(unittest.TestCase):
    INPUTS = (
        "Package.swift", "Sources/A/a.swift", "Tests/Fuzz/b.swift", "Tests/Unit/C/c.swift", "scripts/lib.sh",
        "scripts/testing/builds.sh",
    )

    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in self.INPUTS:
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text("first")

    def build(self, name):
        return builds_after('from_cached_build build "$2"; store_build', self.root, name)

    def test_identical_inputs_get_the_build_and_their_times_back(self):
        source = self.root / "Sources/A/a.swift"
        os.utime(source, ns=(1, 1_000_000_123))
        self.build("a")
        source.touch()
        (self.root / "README.md").touch()
        self.assertEqual(self.build("b"), ["a", "b"])
        self.assertEqual((source.read_text(), source.stat().st_mtime_ns), ("first", 1_000_000_123))

    def test_any_changed_input_builds_again(self):
        self.build("a")
        for number, name in enumerate(self.INPUTS):
            (self.root / name).write_text("other")
            self.assertEqual(self.build(str(number)), [str(number)], name)
        (self.root / "Sources/A/a.swift").rename(self.root / "Sources/A/renamed.swift")
        self.assertEqual(self.build("b"), ["b"])
