"""scripts/release, on the binary in DSTNODE. test_source_build.py lets it compile."""

import os
import tempfile
import unittest
from pathlib import Path

import pytest

from artifacts import check_release
from cluster import DSTNODE
from engine import CHECKOUT, run
from images import remove_new_tags

pytestmark = pytest.mark.extended

RELEASE = CHECKOUT / "scripts/release"


class Artifacts(unittest.TestCase):
    def setUp(self):
        scratch = tempfile.TemporaryDirectory(prefix="dst release ")
        self.addCleanup(scratch.cleanup)
        self.output = Path(scratch.name) / "files"

    def test_each_file_serves(self):
        """the tarball, the package and the image each serve an object on a new machine"""
        remove_new_tags(self)
        run(
            RELEASE, "--binary", DSTNODE, "--output", self.output,
            env={**os.environ, "DPKG_DEB_COMPRESSOR_LEVEL": "0"}, seconds=500,
        )
        check_release(self, self.output)

    def test_refusals(self):
        """a wrong tag, a used directory and contradictory options are refused before any build"""
        self.output.mkdir()
        (self.output / "earlier").touch()
        for command, message in (
            ((RELEASE, "--tag", "v0.0.1"), "the tag is v0.0.1, but the sources are version"),
            ((RELEASE, "--output", self.output), "is not empty"),
            ((RELEASE, "--output"), "needs a value"),
            ((CHECKOUT / "packaging/build-deb", "--container", "--binary", DSTNODE), "choose one"),
        ):
            with self.subTest(message):
                done = run(*command, check=False)
                self.assertEqual(done.returncode, 1)
                self.assertIn(message, done.stderr)
        self.assertEqual([path.name for path in self.output.iterdir()], ["earlier"])
