"""The compose files with a key ring in Vault. No container runs."""

import shutil
import tempfile
import unittest
from pathlib import Path

from cluster import plain_environment
from engine import CHECKOUT, compose_command, run


class VaultFiles(unittest.TestCase):
    def test_layouts(self):
        """no encryption key is generated, and every gateway gets the settings and the mount"""
        directory = Path(self.enterContext(tempfile.TemporaryDirectory())) / "compose"
        shutil.copytree(CHECKOUT / "compose", directory, ignore=shutil.ignore_patterns("secrets", ".*"))
        (directory / ".env").write_text("KMS_VAULT_RING_KEY=ring\n")
        options = {"cwd": directory, "env": plain_environment()}
        run(directory / "init", **options)
        self.assertEqual((directory / "secrets/encryption-key").read_bytes(), b"")
        for layout, overlay, gateways in (
            ("compose", "vault", 3), ("one-node", "one-node-vault", 1), ("three-nodes", "three-nodes-vault", 3),
        ):
            files = ("-f", f"{layout}.yaml", "-f", f"{overlay}.yaml", "--profile", "more")
            services = run(*compose_command(), *files, "config", **options).stdout.partition("\nx-")[0]
            for text in ("KMS_VAULT_RING_KEY: ring", "/etc/dstorage/vault"):
                self.assertEqual(services.count(text), gateways, f"{layout}: {text}")
