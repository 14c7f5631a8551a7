"""The test runner itself: no failure may get lost between its processes."""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

SAMPLES = """
import os, unittest
class Good(unittest.TestCase):
    def test_one(self): pass
    def test_two(self): pass
class Other(unittest.TestCase):
    {}
"""


class Runner(unittest.TestCase):
    def run_samples(self, other, *arguments, groups=""):
        with tempfile.TemporaryDirectory() as scratch:
            Path(scratch, "groups.txt").write_text(groups)
            Path(scratch, "Suite").mkdir()
            Path(scratch, "Suite/test_samples.py").write_text(SAMPLES.format(other))
            command = [Path(__file__).with_name("run.py"), "--in", "Suite", "--jobs", "2", *arguments]
            done = subprocess.run(
                [sys.executable, *command], cwd=scratch, capture_output=True, text=True, timeout=120,
                check=False,
            )
        return done.returncode, done.stdout + done.stderr

    def test_failures(self):
        """a failed test, set-up or import, a worker that exits and a hang each fail the run"""
        for other, message in (
            ("def test_it(self): self.fail('wrong')", "Other.test_it: AssertionError: wrong"),
            ("setUpClass = classmethod(lambda _: 1 / 0); test_it = print", "ZeroDivisionError"),
            ("import absent_module", "No module named 'absent_module'"),
            ("def test_it(self): os._exit(0)", "Other: its worker exited"),
            ("seconds_max = 0.1; test_it = lambda _: os.read(os.pipe()[0], 1)", "Timeout"),
        ):
            with self.subTest(other):
                code, output = self.run_samples(other)
                self.assertEqual(code, 1, output)
                self.assertIn(message, output)

    def test_groups(self):
        """each test runs once, in the group of its most specific entry, and a stale entry is refused"""
        other = "def test_it(self): pass"
        groups = "slow Suite test_samples.Good\ncpu Suite test_samples.Good.test_two\n"
        for arguments in ((), ("--group", "cpu", "--", ""), ("--group", "quick"), ("--group", "slow"), ("--group", "cpu")):
            code, output = self.run_samples(other, *arguments, groups=groups)
            self.assertEqual(code, 0, output)
            self.assertIn(f"{1 if arguments else 3} passed, 0 failed", output)
        code, output = self.run_samples(other, groups="slow Suite test_samples.Goo")
        self.assertEqual(code, 1)
        self.assertIn("which is no test", output)
