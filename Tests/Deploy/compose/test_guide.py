"""Commands of docs/operate/upgrade.md that must know when to end, with a stand-in for compose/ctl."""

import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from engine import CHECKOUT

CTL = """#!/bin/sh
echo "$*" >>asked
case "$*" in "$FAILS "*) exit 1 ;; esac
"""


class Guide(unittest.TestCase):
    def asked(self, fails):
        """What the upgrade asks of compose/ctl, line by line, where one command fails."""
        text = (CHECKOUT / "docs" / "operate" / "upgrade.md").read_text()
        blocks = re.findall(r"^```sh\n(.*?)^```$", text, re.MULTILINE | re.DOTALL)
        upgrade = next(block for block in blocks if "--force-recreate" in block)
        with tempfile.TemporaryDirectory() as directory:
            ctl = Path(directory) / "compose" / "ctl"
            ctl.parent.mkdir()
            ctl.write_text(CTL)
            ctl.chmod(0o755)
            environment = {"PATH": "/usr/bin:/bin", "FAILS": fails}
            subprocess.run(["bash", "-c", upgrade], cwd=directory, env=environment, timeout=60)
            return (Path(directory) / "asked").read_text().splitlines()

    def test_upgrade(self):
        """an upgrade goes through all nodes, and no further than to one that is not ready"""
        self.assertIn("exec -T gateway-2", self.asked("nothing")[-1])
        self.assertIn("exec -T storage-2", self.asked("exec -T storage-2")[-1])


if __name__ == "__main__":
    unittest.main()
