"""The scripts install Debian packages with the real apt, here into a root directory of the test's own."""

import fcntl
import hashlib
import os
import shutil
import subprocess
import tempfile
import unittest
from contextlib import contextmanager
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
CONTROL = "Package: dst-sample\nVersion: 1\nArchitecture: all\nMaintainer: none\nDescription: sample\n"
LOCKS = ("var/lib/apt/lists/lock", "var/lib/dpkg/lock-frontend", "var/cache/apt/archives/lock")
DIRECTORIES = (
    "etc/apt/apt.conf.d", "etc/apt/preferences.d", "var/lib/apt/lists/partial", "var/cache/apt/archives/partial",
    "var/lib/dpkg/updates", "var/lib/dpkg/info", "var/log/apt", "package/DEBIAN", "repository",
)


@unittest.skipUnless(shutil.which("apt-get"), "needs Debian or Ubuntu")
class Apt(unittest.TestCase):
    def make_root(self):
        self.root = root = Path(tempfile.mkdtemp(prefix="dst-apt-"))
        self.addCleanup(shutil.rmtree, root)
        for name in DIRECTORIES:
            (root / name).mkdir(parents=True)
        (root / "var/lib/dpkg/status").touch()
        (root / "package/DEBIAN/control").write_text(CONTROL)
        (root / "package/installed").touch()
        package = root / "repository/sample.deb"
        subprocess.check_output(["dpkg-deb", "--build", root / "package", package])
        data = package.read_bytes()
        (root / "repository/Packages").write_text(
            f"{CONTROL}Filename: sample.deb\nSize: {len(data)}\nSHA256: {hashlib.sha256(data).hexdigest()}\n"
        )
        (root / "etc/apt/sources.list").write_text(f"deb [trusted=yes] copy:{root}/repository ./\n")
        (root / "apt.conf").write_text(
            f'Dir "{root}"; Dir::State::status "{root}/var/lib/dpkg/status"; APT::Sandbox::User "root";\n'
            f'DPkg::Options {{ "--root={root}"; "--log={root}/dpkg.log"; "--force-not-root"; }};\n'
        )

    @contextmanager
    def holding(self, lock):
        with open(self.root / lock, "w") as file:
            fcntl.lockf(file, fcntl.LOCK_EX)
            yield

    def install(self, package, **settings):
        # sudo would drop APT_CONFIG.
        script = f'. scripts/lib.sh; as_root() {{ "$@"; }}; install_packages {package}'
        process = subprocess.Popen(
            ["bash", "-c", script], cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            env={**os.environ, "APT_CONFIG": str(self.root / "apt.conf"), **settings},
        )
        self.addCleanup(process.kill)
        return process

    def test_each_lock_is_awaited(self):
        for lock in LOCKS:
            with self.subTest(lock):
                self.make_root()
                with self.holding(lock):
                    process = self.install("dst-sample")
                    self.assertIn("installing dst-sample", process.stdout.readline())
                    self.assertIn("waiting for another apt", process.stdout.readline())
                output = process.communicate(timeout=120)[0]
                self.assertEqual(process.returncode, 0, output)
                self.assertTrue((self.root / "installed").exists())

    def test_the_wait_has_a_limit(self):
        self.make_root()
        with self.holding(LOCKS[0]):
            process = self.install("dst-sample", APT_WAIT_SECONDS="0")
            output = process.communicate(timeout=120)[0]
        self.assertEqual(process.returncode, 1, output)
        self.assertIn("another apt is still running", output)

    def test_another_error_is_not_retried(self):
        self.make_root()
        process = self.install("dst-absent")
        output = process.communicate(timeout=120)[0]
        self.assertEqual(process.returncode, 1, output)
        self.assertIn("Unable to locate package dst-absent", output)
        self.assertNotIn("waiting", output)
