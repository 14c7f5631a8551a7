"""A node refuses, before it writes anything, the libraries on which it would fail later."""

import json
import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster import DSTNODE, plain_environment
from ports import free_ports

SYSTEMS = json.loads((Path(__file__).resolve().parents[3] / "packaging/systems.json").read_text())
FIPS_ONLY = "openssl_conf = init\n[init]\nalg_section = algorithms\n[algorithms]\ndefault_properties = fips=yes\n"


class SystemLibraries(unittest.TestCase):
    def setUp(self):
        scratch = tempfile.TemporaryDirectory(prefix="dst-libraries-")
        self.addCleanup(scratch.cleanup)
        self.scratch = Path(scratch.name)

    def refusal(self, *arguments, **environment):
        data = self.scratch / "data"
        settings = {
            "NODE_TYPE": "all", "DATA_PATH": str(data), "LISTEN_ADDRESS": f"127.0.0.1:{free_ports(1)[0]}",
            "ROOT_ACCESS_KEY": "root", "ROOT_SECRET_KEY": "a-long-enough-secret-key",
        }
        done = subprocess.run(
            [DSTNODE, *arguments], env={**plain_environment(), **settings, **environment},
            capture_output=True, text=True, timeout=30, check=False,
        )
        self.assertEqual(done.returncode, 78, done.stdout + done.stderr)
        self.assertFalse(data.exists())
        return done.stdout + done.stderr

    def test_sqlite_older_than_that_of_every_supported_system(self):
        major, minor, patch = min(
            tuple(map(int, system["versions"]["libsqlite3-0"].split("."))) for system in SYSTEMS.values()
        )
        source = f"int sqlite3_libversion_number(void) {{ return {major}{minor:03}{patch:03} - 1; }}"
        library = str(self.scratch / "old_sqlite.so")
        subprocess.run(["cc", "-shared", "-fPIC", "-xc", "-o", library, "-"], input=source, text=True, check=True)
        for arguments in (["start"], ["dev", "--home", self.scratch / "dev"]):
            with self.subTest(arguments[0]):
                self.assertIn(
                    f"is too old: install libsqlite3 {major}.{minor}.{patch} or later",
                    self.refusal(*arguments, LD_PRELOAD=library),
                )

    def test_openssl_in_fips_mode(self):
        configuration = self.scratch / "openssl.cnf"
        configuration.write_text(FIPS_ONLY)
        self.assertIn("OpenSSL provides no MD5", self.refusal("start", OPENSSL_CONF=str(configuration)))
