"""cloud/common/guard under the real Terraform, around a stand-in for a group."""

import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import pytest

GUARD = Path(__file__).resolve().parent.parent / "common/guard"
CONFIGURATION = """
variable "protect" { default = true }
variable "name" { default = "a" }
variable "image" { default = "1" }
variable "package" { default = "1" }

resource "terraform_data" "group" {
  input            = var.package
  triggers_replace = [var.name, var.image]
}

resource "terraform_data" "rule" {}

module "guard" {
  source     = "./guard"
  enabled    = var.protect
  groups     = [terraform_data.group.id]
  fixed      = { name = var.name }
  depends_on = [terraform_data.rule]
}
"""


class GuardTests(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = Path(directory.name)
        shutil.copytree(GUARD, self.directory / "guard")
        (self.directory / "main.tf").write_text(CONFIGURATION)
        self.succeeds("init")
        self.succeeds("apply", "-auto-approve")

    def terraform(self, *arguments):
        return subprocess.run(
            ["terraform", *arguments], cwd=self.directory,
            capture_output=True, text=True, timeout=120, check=False,
        )

    def succeeds(self, *arguments):
        done = self.terraform(*arguments)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def state(self):
        return self.succeeds("state", "list"), self.succeeds("state", "show", "terraform_data.group")

    def refused(self, words, *arguments):
        before = self.state()
        done = self.terraform(*arguments)
        self.assertEqual(done.returncode, 1, done.stdout)
        self.assertIn(words, done.stderr)
        self.assertEqual(self.state(), before)

    @pytest.mark.core("destroy")
    def test_destroy_needs_an_apply_that_allows_it(self):
        self.refused("Refusing to delete", "destroy", "-auto-approve")
        self.refused("Refusing to delete", "destroy", "-auto-approve", "-var=protect=false")
        self.succeeds("apply", "-auto-approve", "-var=protect=false")
        self.succeeds("destroy", "-auto-approve")
        self.assertEqual(self.succeeds("state", "list"), "")

    def test_a_replacement_is_refused_and_an_update_is_not(self):
        self.refused("Changing name", "plan", "-var=name=b")
        self.refused("Refusing to delete", "apply", "-auto-approve", "-var=image=2")
        self.refused("Refusing to delete", "apply", "-auto-approve", "-replace=terraform_data.group")
        self.succeeds("plan", "-detailed-exitcode")
        self.assertIn("0 added, 1 changed, 0 destroyed", self.succeeds("apply", "-auto-approve", "-var=package=2"))

    def test_protection_resumes_with_the_new_values(self):
        self.succeeds("apply", "-auto-approve", "-var=protect=false")
        self.succeeds("apply", "-auto-approve", "-var=protect=false", "-var=name=b")
        self.succeeds("apply", "-auto-approve", "-var=name=b")
        self.refused("Changing name", "plan", "-var=name=a")
