"""The README's container and then docs/tutorial.md, with every command exactly as printed."""

import json
import os
import re
import socket
import tempfile
import unittest
from pathlib import Path

import pytest

from cluster import wait_until
from engine import CHECKOUT, docker, inspect, run
from image import image

# The names that the pages use. A developer may have real data under them, which this test must not touch.
RESOURCES = {"container": ("dstorage", "drill", "n2", "n3"), "volume": ("data", "drill", "n2", "n3"), "network": ("dstorage",)}
PORTS = (9000, 9001)
BLOCK = re.compile(r"(?ms)^```sh\n(.*?)^```$")


def exists(kind, name):
    return run("docker", kind, "inspect", name, check=False).returncode == 0


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@pytest.mark.early
class Tutorial(unittest.TestCase):
    def setUp(self):
        taken = [f"{kind} {name}" for kind, names in RESOURCES.items() for name in names if exists(kind, name)]
        taken += [f"port {port}" for port in PORTS if is_listening(port)]
        if taken:
            self.skipTest(f"the tutorial needs what is in use here: {', '.join(taken)}")
        self.home = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="dst-tutorial-")))
        if exists("image", "dstorage"):
            self.addCleanup(docker, "tag", docker("image", "inspect", "--format", "{{.Id}}", "dstorage"), "dstorage")
        else:
            self.addCleanup(docker, "image", "rm", "--no-prune", "dstorage")
        docker("tag", image(), "dstorage")
        self.addCleanup(self.remove_resources)
        sections = (CHECKOUT / "docs/tutorial.md").read_text().split("\n## ")
        self.steps = {text.split(".")[0]: "".join(BLOCK.findall(text)) for text in sections if BLOCK.search(text)}
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(self.home), "AWS_EC2_METADATA_DISABLED": "true"}
        self.environment |= {name: value for name, value in os.environ.items() if name.startswith("DOCKER_")}
        (self.home / "shell-state").touch()

    def remove_resources(self):
        for kind, names in RESOURCES.items():
            for name in filter(lambda name, kind=kind: exists(kind, name), names):
                docker(kind, "rm", *(["--force"] if kind == "container" else []), name)

    def shell(self, script, check=True):
        """Continues one shell: the variables and the directory are those that the last script left."""
        whole = f". ~/shell-state\n{script}\n{{ export -p; printf 'cd %q\\n' \"$PWD\"; }} > ~/shell-state"
        done = run("bash", "-eo", "pipefail", "-c", whole, env=self.environment, cwd=self.home, check=check)
        return (done.stdout + done.stderr).replace("\r\n", "\n")

    def step(self, number):
        return self.shell(self.steps.pop(str(number)))

    def status(self):
        return json.loads(run("docker", "exec", "dstorage", "dstnode", "status", "--json", check=False).stdout)

    def start_as_in_the_readme(self):
        build, command = BLOCK.search((CHECKOUT / "README.md").read_text())[1].split("\n", 1)
        self.assertRegex(build, r"^docker/build\b")
        self.shell(command)
        docker("exec", "dstorage", "dstnode", "health", "--ready", "--wait", "2m")
        docker("exec", "dstorage", "dstnode", "bucket", "create", "from-the-readme")

    def test_every_step(self):
        self.start_as_in_the_readme()
        self.assertRegex(self.step(1), r"(?ms)^Healthy$.*^Redundancy: +none$.*^n1 +up ")
        self.assertIn("from-the-readme", docker("exec", "dstorage", "dstnode", "bucket", "list"))

        text = self.step(2)
        self.assertIn("1000000 report.bin", text)
        self.assertNotIn("warning", text)
        self.assertIn("AccessDenied", self.shell("aws s3 ls s3://from-the-readme/ || true"))

        self.assertIn("1000000 report.bin", self.step(3))
        self.assertIn("403", self.shell("docker exec dstorage curl -s -w '%{http_code}' http://127.0.0.1:9000/uploads"))

        self.step(4)
        self.assertTrue(list(self.home.glob("object-store/backups/*/manifest")))
        self.assertIn("the file is back", self.step(5))
        self.assertIn("the backup works", self.step(6))

        # Stands in for a new release. Tests/System/upgrade has the upgrades between real ones.
        newer = docker("commit", "--pause=false", docker("create", "--name", "drill", "dstorage"), "dstorage")
        self.step(7)
        self.assertEqual(inspect("dstorage")["Image"], newer)

        text = self.step(8)
        self.assertRegex(text, r"(?ms)^Redundancy: +survives the loss of 1 disk or 1 machine.*^n1 +up .*^n2 +up .*^n3 +up ")
        self.assertIn("reads and writes work", text)
        wait_until("the cluster is healthy again", lambda: self.status()["health"]["isHealthy"], seconds=120)
        self.assertEqual(self.steps, {}, "a step of the tutorial was not run")
