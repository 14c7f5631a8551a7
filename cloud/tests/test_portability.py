"""The scripts that operators run must suit macOS: bash 3.2, BSD tools and Python 3.9."""

import ast
import re
import unittest
from pathlib import Path

CLOUD = Path(__file__).resolve().parent.parent
UNPORTABLE = {
    "a builtin of bash 4": r"\b(mapfile|readarray|coproc|wait -n|(declare|local) -\w*[Agn])\b",
    "syntax of bash 4": r"\$\{\w+(,|\^|@\w)|\|&|&>>|;&|\[\[ -v ",
    "an array, which is unbound when empty": r"\$\{\w+\[[@*]\]",
    "a GNU tool": r"(?<![\w$-])(timeout|nproc|sha256sum|tac|flock|realpath) ",
    "a GNU option": r"\b(sed -[irz]|date( -u)? -d|readlink -f|grep -\w*P|stat -c|(sed|grep|cut|tr) --\w)",
}


class PortabilityTests(unittest.TestCase):
    def test_shell_scripts(self) -> None:
        for path in [CLOUD / "gcp/roll", CLOUD / "azure/roll", *CLOUD.glob("*/roll*.sh")]:
            code = re.sub(r"(?m)^ *#.*", "", path.read_text())
            for kind, pattern in UNPORTABLE.items():
                self.assertIsNone(re.search(pattern, code), f"{path} uses {kind}")

    def test_python_scripts(self) -> None:
        for path in [CLOUD / "aws/roll", *CLOUD.glob("quickstart/[a-z]*.py")]:
            source = path.read_text()
            ast.parse(source, path, feature_version=(3, 9))
            self.assertTrue("from __future__ import annotations" in source, path)
