"""Package.resolved is not committed, so the manifest alone has to fix every version."""

import json
import re
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]


class Dependencies(unittest.TestCase):
    def test_all_are_pinned(self):
        """Package.swift names the exact version of each package of the build, indirect ones included"""
        pins = json.loads((ROOT / "Package.resolved").read_text())["pins"]
        resolved = {pin["location"].removesuffix(".git"): pin["state"]["version"] for pin in pins}
        manifest = (ROOT / "Package.swift").read_text()
        exact = re.findall(r'url: "([^"]+?)(?:\.git)?",\s+exact: "([^"]+)"', manifest)
        self.assertEqual(dict(exact), resolved)
