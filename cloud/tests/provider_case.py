"""Runs Terraform with a cloud's real provider on a temporary copy of cloud/."""

import json
import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import pytest

CLOUD = Path(__file__).resolve().parent.parent


def applies(test):
    reason = "the providers' fixed pauses take minutes; set DST_APPLY_TESTS=1"
    return pytest.mark.long(unittest.skipUnless(os.environ.get("DST_APPLY_TESTS") == "1", reason)(test))


class ProviderCase(unittest.TestCase):
    def copy_cloud(self, name):
        """Returns the copy of the module `name`."""
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = Path(directory.name)
        leftovers = shutil.ignore_patterns(".terraform*", "*.tfstate*", "*.tfvars*")
        for part in ("common", name):
            shutil.copytree(CLOUD / part, self.directory / part, ignore=leftovers)
        # No credentials or endpoints of the caller reach a provider.
        kept = ("GOGC", "PATH", "TF_CLI_CONFIG_FILE", "TF_PLUGIN_CACHE_DIR")
        self.environment = {key: os.environ[key] for key in kept if key in os.environ}
        self.environment |= {"HOME": str(self.directory), "CHECKPOINT_DISABLE": "1"}
        self.variables = {}
        return self.directory / name

    def initialize(self, root):
        self.root = root
        self.terraform("init", "-input=false")

    def use(self, server):
        """Sends every request to `server`; as a proxy, it refuses those for other hosts."""
        server.start()
        self.addCleanup(server.stop)
        self.server = server
        self.environment |= server.environment
        self.environment |= {"HTTP_PROXY": server.url, "HTTPS_PROXY": server.url}

    def terraform(self, *arguments, code=0, **variables):
        """Checks the exit code and returns the output, with its line wrapping undone."""
        (self.root / "terraform.tfvars.json").write_text(json.dumps(self.variables | variables))
        done = subprocess.run(
            ["terraform", arguments[0], "-no-color", *arguments[1:]],
            cwd=self.root, env=self.environment, stdin=subprocess.DEVNULL,
            capture_output=True, text=True, timeout=900, check=False,
        )
        self.assertEqual(done.returncode, code, done.stdout[-1500:] + done.stderr[-6000:])
        return " ".join((done.stdout + done.stderr).split())

    def apply(self, *options, **variables):
        return self.terraform("apply", "-auto-approve", "-parallelism=40", *options, **variables)

    def check_module_and_examples(self, module):
        self.initialize(module)
        self.terraform("test")
        for example in sorted((module / "examples").iterdir()):
            with self.subTest(example.name):
                self.initialize(example)
                self.terraform("validate")

    def check_refused(self, *options):
        """An apply with these options must fail before it deletes anything."""
        deleted = self.server.deleted()
        self.assertIn("deletion_protection = false", self.apply(*options, code=1))
        self.assertEqual(self.server.deleted(), deleted)

    def stored(self, part):
        """The resources whose path contains `part`, by name."""
        return {
            path.rsplit("/", 1)[1]: resource
            for path, resource in self.server.resources.items()
            if part in path
        }
