"""What the tests on virtual machines share: their network, the packages, and an operator's client."""

import functools
import json
import os
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

from cluster import DSTNODE, plain_environment, s3_client, wait_until
from guests import WAIT_SECONDS, Lab
from guide import ROOT
from machines import call

PREVIOUS_COMMIT = "8d59144a15dcd5446e811a5df4266d5a77076043"
BUILT = tempfile.TemporaryDirectory(prefix="dst-vm-packages-")


def build_package(tree, binary, version):
    # An emulated CPU unpacks zstd several times faster than xz.
    environment = {**os.environ, "DPKG_DEB_COMPRESSOR_TYPE": "zstd", "DPKG_DEB_COMPRESSOR_LEVEL": "1"}
    arguments = ("--binary", binary, "--version", version, "--output", BUILT.name)
    call(tree / "packaging/build-deb", *arguments, env=environment, seconds=WAIT_SECONDS)
    (package,) = Path(BUILT.name).glob(f"dstnode_{version}_*.deb")
    return package


@functools.cache
def current_package():
    return build_package(ROOT, DSTNODE, call(DSTNODE, "--version").strip())


@functools.cache
def previous_package():
    """Release 0.5.0, with that release's units and maintainer scripts."""
    tree = Path(BUILT.name, "previous")
    tree.mkdir()
    archive = tree / "tree.tar"
    call("git", "-c", f"safe.directory={ROOT}", "archive", "--output", archive, PREVIOUS_COMMIT, cwd=ROOT)
    call("tar", "--extract", "--file", archive, cwd=tree)
    return build_package(tree, os.environ["DSTNODE_PREVIOUS"], "0.5.0")


class Client:
    """An operator with the root key, beside the guests. `Writers` takes it as its cluster."""

    def __init__(self, address, secret_key):
        self.endpoints, self.secret_key = [f"http://{address}"], secret_key

    def s3(self, gateway=0, **options):
        return s3_client(self.endpoints[gateway], "root", self.secret_key, **options)

    def dstnode(self, *arguments):
        environment = {
            **plain_environment(),
            "AWS_ENDPOINT_URL": self.endpoints[0],
            "AWS_ACCESS_KEY_ID": "root",
            "AWS_SECRET_ACCESS_KEY": self.secret_key,
            "AWS_REGION": "us-east-1",
            "AWS_EC2_METADATA_DISABLED": "true",
        }
        command = [DSTNODE, *arguments]
        return subprocess.run(
            command, env=environment, check=False, capture_output=True, text=True, timeout=WAIT_SECONDS
        )

    def status(self):
        done = self.dstnode("status", "--json")
        assert done.returncode in (0, 2), done.stderr
        return json.loads(done.stdout)

    def wait_healthy(self):
        def is_healthy():
            done = self.dstnode("status")
            assert done.returncode == 0, done.stdout + done.stderr
            return True

        wait_until("the cluster is healthy", is_healthy, WAIT_SECONDS, pause=5)


class GuestCase(unittest.TestCase):
    """Each test has a network of its own. The guests' consoles and journals stay in the log directory."""

    seconds_max = 3600

    def setUp(self):
        self.began = time.monotonic()
        # Before the test enters the closed network, since this may install tools.
        self.package = current_package()
        self.lab = Lab(self.id().rpartition(".test_")[2])
        self.addCleanup(self.lab.close, keep=True)

    def report(self, text):
        print(f"{time.monotonic() - self.began:5.0f} s  {text}", flush=True)
