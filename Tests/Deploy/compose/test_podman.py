"""The guides to one container and to compose on Debian's Podman, as root and rootless."""

import functools
import json
import os
import re
import shlex
import unittest

import pytest

from cluster import wait_until
from engine import CHECKOUT
from podman_host import USER, PodmanHost, install_podman

pytestmark = pytest.mark.long

MONITORS = "PROMETHEUS_IMAGE=dstorage-prometheus ALERTMANAGER_IMAGE=dstorage-alertmanager"
IMAGES = {
    "dstorage-load-balancer": "haproxy", "dstorage-prometheus": "prometheus",
    "dstorage-alertmanager": "alertmanager",
}
# podman-restart.service runs this at boot.
START_AT_BOOT = "podman start --all --filter restart-policy=always"


def guide_block(page, text):
    blocks = re.findall(r"(?ms)^```sh\n(.*?)^```$", (CHECKOUT / f"docs/{page}.md").read_text())
    return next(block for block in blocks if text in block)


@functools.cache
def host_with_images():
    install_podman()
    host = PodmanHost(unittest.addModuleCleanup)
    host.load_base_images()
    build = shlex.join([str(CHECKOUT / "docker/build"), "--program", os.environ["DSTNODE"]])
    host.shell(build, online=True)
    for image, directory in IMAGES.items():
        host.shell(f"docker build -t {image} docker/{directory}", online=True)
    return host


def tearDownModule():
    """Pytest does not run the clean-ups of a module by itself."""
    unittest.case.doModuleCleanups()


class AsRoot(unittest.TestCase):
    seconds_max = 1800
    user = "root"

    @classmethod
    def setUpClass(cls):
        cls.host = host_with_images()
        if cls.user != "root":
            for image in ("dstorage", *IMAGES):
                cls.host.shell(f"podman save {image} >../image.tar")
                cls.host.shell("docker load --input ../image.tar", cls.user)
        refused = cls.host.shell("! compose/up", cls.user).stderr
        assert "systemctl enable --now podman.socket" in refused, refused
        cls.host.start_socket(cls.user)

    def setUp(self):
        self.addCleanup(self.shell, "podman stop --all; podman rm --all; podman volume prune --force")

    def shell(self, script):
        return self.host.shell(script, self.user).stdout.strip()

    def aws(self, arguments, settings=None):
        """Runs as root, because the other user may be unable to reach the AWS CLI."""
        settings = settings or f". {shlex.quote(str(self.host.home(self.user)))}/compose/secrets/client.env"
        return self.host.shell(f"{settings}; aws s3 {arguments}").stdout

    def store(self, settings=None):
        self.content = os.urandom(1 << 19).hex()
        (self.host.home("root") / "object").write_text(self.content)
        self.aws("mb s3://mine", settings)
        self.aws("cp object s3://mine/", settings)

    def assert_kept(self, settings=None):
        self.assertTrue(self.aws("cp s3://mine/object -", settings) == self.content)

    def assert_healthy(self, names):
        """Without systemd, Podman runs a health check only on request."""
        for name in names:
            self.shell(f"podman healthcheck run {name}")

    def containers(self):
        return sorted(self.shell("podman ps --format '{{.Names}}'").split())

    def test_one_container(self):
        """the guide's container is healthy, stops cleanly, starts at boot and keeps its objects"""
        start = guide_block("deploy/single-node", "dstnode health").replace("unless-stopped", "always")
        settings = (
            "export AWS_ENDPOINT_URL=http://127.0.0.1:9000 AWS_DEFAULT_REGION=us-east-1 "
            "AWS_ACCESS_KEY_ID=admin AWS_SECRET_ACCESS_KEY=choose-a-long-secret"
        )
        self.assertIn("all is well", self.shell(start))
        self.assert_healthy(["dstorage"])
        self.store(settings)
        self.shell(guide_block("deploy/single-node", "docker cp"))
        self.shell("test -s dstorage-secrets/encryption-key")
        self.shell("docker stop dstorage")
        self.assertEqual(self.shell("docker inspect --format '{{.State.ExitCode}}' dstorage"), "0")
        self.shell(f"{START_AT_BOOT}; docker exec dstorage dstnode health --ready --wait 60s")
        self.assert_kept(settings)

    def test_several_disks(self):
        """directories of the host serve as disks once they belong to the container's user"""
        start = guide_block("deploy/single-node", "DATA_PATHS").replace("-v /mnt/", '-v "$PWD"/')
        start = start.replace("sudo chown 10001 /mnt/", "chown 10001 ")
        start = start.replace("-e ERASURE", "-e REQUIRE_MOUNTS=false -e ERASURE")
        self.shell("mkdir disk{1..4}")
        self.shell(start if self.user == "root" else f"podman unshare {start}")
        self.shell("docker exec dstorage dstnode health --ready --wait 60s")
        self.assertIn("equal", self.shell("docker exec dstorage dstnode prove"))

    def test_ten_nodes(self):
        """the default layout serves, is left alone by a second compose/up, and outlives compose/down"""
        self.shell("compose/up")
        self.assertEqual(len(self.containers()), 10)
        self.assert_healthy(self.containers())
        self.store()
        before = self.shell("podman ps -q | sort")
        self.shell("compose/up")
        self.assertEqual(self.shell("podman ps -q | sort"), before)
        self.shell("compose/ctl stop")
        self.assertEqual(self.shell("podman ps -a --format '{{.ExitCode}}' | sort -u"), "0")
        self.shell(START_AT_BOOT)
        self.assertEqual(len(self.containers()), 10)
        self.shell("compose/down; compose/up")
        self.assert_kept()
        self.shell("compose/down --volumes")
        self.assertEqual(self.shell("podman ps -aq; podman volume ls -q"), "")

    def test_a_node_that_keeps_exiting_is_not_overlooked(self):
        refused = self.host.shell("! SCRUB_RATE=wrong DSTORAGE_READY_SECONDS=5 compose/up single", self.user)
        self.shell("compose/down --volumes")
        self.assertIn("waiting until 3 nodes are ready", refused.stdout)
        self.assertIn("not ready after", refused.stderr)
        self.assertEqual(self.shell("podman ps -aq"), "")

    def test_overlays(self):
        """the load balancer follows nodes to their new addresses, and Prometheus scrapes them"""
        self.shell(f"{MONITORS} compose/up three-nodes https load-balancer monitoring no-grafana")
        self.store()

        def scraped():
            response = json.loads(self.shell("curl -fsm 10 '127.0.0.1:9090/api/v1/query?query=sum(up)'"))
            return [row["value"][1] for row in response["data"]["result"]] == ["3"]

        wait_until("Prometheus scrapes three nodes", scraped, 180, 1)
        restart = guide_block("deploy/compose", "--force-recreate")
        self.assertEqual(self.shell(f"export {MONITORS}; {restart}").count("200 ok"), 3)
        wait_until("the load balancer finds the nodes", lambda: self.aws("ls"), 60, 1)
        self.assert_kept()
        self.shell("compose/down --volumes")


class Rootless(AsRoot):
    user = USER
