"""The shell steps of release.yml, with stand-ins for the commands that build and publish."""

import tempfile
import unittest
from pathlib import Path

import yaml

from engine import CHECKOUT, run

WORKFLOW = yaml.safe_load((CHECKOUT / ".github/workflows/release.yml").read_text())
RECORD = '#!/bin/sh\necho "$*" >>"$RUNNER_TEMP/calls"\n'


class Workflow(unittest.TestCase):
    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.directory / "scripts").mkdir()
        for name in ("scripts/release", "docker", "gh"):
            (self.directory / name).write_text(RECORD)
            (self.directory / name).chmod(0o755)

    def step(self, title, image="registry.test/Some-Owner/DStorage"):
        """Runs the step, and returns the arguments of its calls."""
        steps = [step for job in WORKFLOW["jobs"].values() for step in job["steps"]]
        (script,) = (step["run"] for step in steps if step.get("name", "").startswith(title))
        self.assertIn("vars.IMAGE_REPOSITORY", WORKFLOW["env"]["IMAGE"])
        environment = {
            "PATH": f"{self.directory}:/usr/bin:/bin", "RUNNER_TEMP": str(self.directory), "IMAGE": image,
            "GITHUB_REF_NAME": "v1.2.3", "REGISTRY_USER": "user", "REGISTRY_TOKEN": "token",
        }
        (self.directory / "calls").write_text("")
        run("bash", "-eo", "pipefail", "-c", script, cwd=self.directory, env=environment)
        return (self.directory / "calls").read_text()

    def test_the_chart_names_the_repository_only_if_images_are_pushed(self):
        self.assertIn("--image-repository registry.test/Some-Owner/DStorage", self.step("Build"))
        self.assertNotIn("--image-repository", self.step("Build", image=""))

    def test_images_are_pushed_in_lower_case(self):
        calls = self.step("Push")
        self.assertEqual(calls, calls.lower())
        for name in ("dstorage", "dstorage-minio"):
            self.assertIn(f"create --tag registry.test/some-owner/{name}:1.2.3 ", calls)

    def test_one_chart_is_published_with_its_checksum(self):
        chart = "dstorage-chart-1.2.3.tgz"
        for architecture in ("amd64", "arm64"):
            files = self.directory / architecture
            files.mkdir()
            for name in (chart, f"dstnode_1.2.3_{architecture}.deb"):
                (files / name).write_text(architecture)
            (files / "SHA256SUMS").write_text(run("bash", "-c", "sha256sum -- *", cwd=files).stdout)
        self.step("Merge")
        listed = (self.directory / "release/SHA256SUMS").read_text().split()[1::2]
        self.assertCountEqual(listed, [chart, "dstnode_1.2.3_amd64.deb", "dstnode_1.2.3_arm64.deb"])
        self.assertIn(f"release/{chart}", self.step("Create"))
