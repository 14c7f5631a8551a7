"""A new user's path, with nothing prebuilt: git clone, compose/up, the AWS CLI. It tests the last commit."""

import os
import tempfile
import unittest
from pathlib import Path

import pytest

from artifacts import check_release
from cluster import plain_environment
from engine import CHECKOUT, docker, run
from images import build_image, remove_new_tags
from ports import free_ports
from project import PREFIX, project_containers, remove_project

pytestmark = pytest.mark.long

BUILD_SECONDS_MAX = 5400
ROUND_TRIP = """
. compose/secrets/client.env
aws s3 mb s3://mine
aws s3 cp ../sent s3://mine/file
aws s3 cp s3://mine/file ../received
cmp ../sent ../received
"""


class SourceBuild(unittest.TestCase):
    seconds_max = BUILD_SECONDS_MAX + 1800

    def setUp(self):
        scratch = tempfile.TemporaryDirectory(prefix="dst-source-")
        self.addCleanup(scratch.cleanup)
        self.scratch = Path(scratch.name)
        self.project = f"{PREFIX}-{os.getpid()}-source"
        self.environment = {
            **plain_environment(),
            **dict(zip(("GATEWAY_1_PORT", "GATEWAY_2_PORT"), map(str, free_ports(2)), strict=True)),
            "AWS_EC2_METADATA_DISABLED": "true",
            "BUILD_IMAGE": build_image(),
            "COMPOSE_PROJECT_NAME": self.project,
        }
        remove_new_tags(self)
        self.addCleanup(remove_project, self.project)
        run("git", "clone", CHECKOUT.as_uri(), self.scratch / "clone")

    def shell(self, script):
        return run(
            "bash", "-ec", script,
            cwd=self.scratch / "clone", env=self.environment, seconds=BUILD_SECONDS_MAX,
        )

    def test_clone_to_release(self):
        """a clone builds its image from source and serves from ten nodes; its release serves too"""
        if docker("image", "ls", "--quiet", "dstorage:latest"):
            # That image is the user's own.
            self.environment["DSTORAGE_IMAGE"] = f"dstorage:{self.project}"
            self.shell("compose/up --build")
        else:
            self.shell("compose/up")
        self.assertEqual(len(project_containers(self.project)), 10)
        (self.scratch / "sent").write_bytes(os.urandom(20 << 20))
        self.shell(ROUND_TRIP)
        self.shell("compose/down --volumes")

        # Both find the compiled binary in Docker's cache.
        self.shell("scripts/release --output ../release")
        check_release(self, self.scratch / "release")
        self.shell("DPKG_DEB_COMPRESSOR_LEVEL=0 packaging/build-deb --container --output ../package")
        released, built = (list((self.scratch / name).glob("*.deb")) for name in ("release", "package"))
        self.assertEqual([path.name for path in built], [path.name for path in released])
