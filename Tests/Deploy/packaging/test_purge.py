"""The package's purge script, in a mount namespace with private system directories. It needs no booted machine."""

import subprocess
import tempfile
import unittest
from pathlib import Path

import pytest

POSTRM = Path(__file__).resolve().parents[3] / "packaging/debian/dstnode.postrm"
PURGE = 'for name in etc var run; do mount --bind "$0/$name" "/$name"; done; sh "$1" purge'
KEY = "etc/dstnode/encryption-key"


class Purge(unittest.TestCase):
    def files_after_purge(self, files):
        root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ("var", "run"):
            (root / name).mkdir()
        for name, text in (files | {KEY: "key"}).items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text)
        # A copy, since the checkout may be below /var.
        (root / "postrm").write_bytes(POSTRM.read_bytes())
        subprocess.run(["unshare", "--mount", "sh", "-ec", PURGE, ".", "postrm"], cwd=root, check=True, timeout=60)
        return {str(path.relative_to(root)) for path in root.glob("*/**/*") if path.is_file()}

    @pytest.mark.core("package-purge")
    def test_the_key_is_deleted_only_without_data(self):
        self.assertEqual(self.files_after_purge({}), set())
        for files in (
            {"var/lib/dstorage/storage/node.json": "{}"},
            {"etc/fstab": "/dev/absent /var/lib/dstorage xfs defaults 0 0\n"},
        ):
            self.assertEqual(self.files_after_purge(files), {KEY, *files})
        self.assertEqual(self.files_after_purge({"etc/dstnode/dstnode.env": "DATA_PATHS=/mnt/disk1\n"}), {KEY})
