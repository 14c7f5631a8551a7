"""Runs every stage of the Dockerfile on a small part of the program.

The manifest, the pinned dependencies, the build context, the C targets, the static link and both base
images are the real ones. Only test_source_build.py also compiles the Swift modules.
"""

import os
import shutil
import tempfile
import unittest
from pathlib import Path

from engine import CHECKOUT, docker, run
from images import build_image

# They would add minutes, for BoringSSL.
EXPENSIVE = {"CCore", "CTasks"}
MAIN = """
import Foundation

var count = 0
_ = dst_console_assets(&count)
precondition(gf_mul(2, 3) == 6)
let revision = String(cString: dst_commit())
print(revision, count > 0, dst_sqlite_configure(), EVP_sha256() != nil, Data(count: 1).count)
"""


class Dockerfile(unittest.TestCase):
    seconds_max = 1800

    def test_build_stage(self):
        """the build stage compiles and links the C targets, and the result runs in the image"""
        tag = f"dstorage-test-build-stage:{os.getpid()}"
        with tempfile.TemporaryDirectory(prefix="dst-context-") as scratch:
            write_context(Path(scratch))
            run(
                "docker", "build", "--file", "docker/Dockerfile", "--tag", tag,
                "--build-arg", f"BUILD_IMAGE={build_image()}", "--build-arg", "REVISION=abc123", ".",
                cwd=scratch, seconds=900,
            )
        self.addCleanup(docker, "image", "rm", "--no-prune", tag)
        self.assertEqual(docker("run", "--rm", "--network", "none", tag), "abc123 true 0 true 1")
        # Earlier versions cannot log in to Kafka 4 with SCRAM.
        kafka = docker("run", "--rm", "--entrypoint", "dpkg-query", tag, "-Wf", "${Version}", "librdkafka1")
        run("dpkg", "--compare-versions", kafka, "ge", "2.6.1")
        self.assertIn("libargon2.so.1", docker("run", "--rm", "--entrypoint", "ldconfig", tag, "-p"))


def write_context(context):
    """A copy of the checkout, whose dstnode only calls the C targets."""
    listed = run("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", cwd=CHECKOUT)
    for name in listed.stdout.split("\0"):
        if (CHECKOUT / name).is_file() and not name.startswith("Sources/Program/dstnode/"):
            (context / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(CHECKOUT / name, context / name)
    sources = context / "Sources"
    c_targets = {path.parent.name for name in ("include", "module.modulemap") for path in sources.rglob(name)}
    targets = sorted(c_targets - EXPENSIVE)
    (sources / "Program/dstnode").mkdir()
    (sources / "Program/dstnode/main.swift").write_text("".join(f"import {name}\n" for name in targets) + MAIN)
    # The link wraps `open` with this file of CCore.
    shutil.copy(sources / "Base/CCore/dispatch_open.c", sources / "Program/CBuild")
    # And these are all that CSQLite needs of it.
    for name in ("checksums.c", "include/CCore.h"):
        shutil.copy(sources / "Base/CCore" / name, sources / "Base/CSQLite")
    with (context / "Package.swift").open("a") as manifest:
        manifest.write('package.targets.first { $0.name == "CSQLite" }?.dependencies = []\n')
        names = ", ".join(f'"{name}"' for name in targets)
        manifest.write(f'package.targets.first {{ $0.name == "dstnode" }}?.dependencies = [{names}]\n')
