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

RELEASE = CHECKOUT / "scripts/release"


class Artifacts(unittest.TestCase):
    seconds_max = 1800

    def setUp(self):
        scratch = tempfile.TemporaryDirectory(prefix="dst release ")
        self.addCleanup(scratch.cleanup)
        self.output = Path(scratch.name) / "files"

    @pytest.mark.early
    def test_each_file_serves(self):
        """the tarball, the package and both images each serve an object on a new machine"""
        remove_new_tags(self)
        run(
            RELEASE, "--binary", DSTNODE, "--output", self.output,
            "--image-repository", "registry.test:5000/Some-Owner/DStorage",
            env={**os.environ, "DPKG_DEB_COMPRESSOR_LEVEL": "0"}, seconds=900,
        )
        check_release(self, self.output, "registry.test:5000/some-owner/dstorage")

    def test_a_binary_for_newer_systems_is_refused(self):
        remove_new_tags(self)
        source, program = self.output.with_name("new.c"), self.output.with_name("new")
        version = run(DSTNODE, "--version").stdout.strip()
        source.write_text(
            f'#include <stdio.h>\n#include <stdlib.h>\nint main(void) {{ arc4random(); puts("{version}"); }}'
        )
        run("cc", "-o", program, source)
        done = run(RELEASE, "--binary", program, "--output", self.output, seconds=900, check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn("needs GLIBC_2.36 (arc4random), which is not in Ubuntu 22.04", done.stderr)
        self.assertEqual(list(self.output.iterdir()), [])

    def test_refusals(self):
        """a wrong tag, a used directory and contradictory options are refused before any build"""
        self.output.mkdir()
        (self.output / "earlier").touch()
        for command, message in (
            ((RELEASE, "--tag", "v0.0.1"), "the tag is v0.0.1, but the sources are version"),
            ((RELEASE, "--output", self.output), "is not empty"),
            ((RELEASE, "--output"), "needs a value"),
            ((RELEASE, "--image-repository", "owner/name"), "needs REGISTRY/NAME"),
            ((RELEASE, "--image-repository", "registry.test/name:1"), "without a tag"),
            ((CHECKOUT / "packaging/build-deb", "--container", "--binary", DSTNODE), "choose one"),
            ((CHECKOUT / "docker/build", "--image", "dstorage"), "needs --minio"),
        ):
            with self.subTest(message):
                done = run(*command, check=False)
                self.assertEqual(done.returncode, 1)
                self.assertIn(message, done.stderr)
        self.assertEqual([path.name for path in self.output.iterdir()], ["earlier"])
