"""pytest with our settings and plugin: no failure may get lost, and each test is in one tier."""

import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
SAMPLES = """
import os, pytest, unittest
@pytest.mark.extended
class Good(unittest.TestCase):
    def test_extended(self): pass
    @pytest.mark.ci
    def test_ci(self): pass
    @pytest.mark.quick
    def test_quick(self): pass
    @pytest.mark.core("topic")
    def test_core(self): pass
    @pytest.mark.long
    def test_long(self): pass
class Other(unittest.TestCase):
    def run(self, result):
        super().run(result)
        print("failures seen:", len(result.failures + result.errors))
    {}
"""


class Runner(unittest.TestCase):
    def run_samples(self, other, *arguments, **variables):
        with tempfile.TemporaryDirectory() as scratch:
            Path(scratch, "test_samples.py").write_text(SAMPLES.format(other))
            done = subprocess.run(
                [sys.executable, "-m", "pytest", "-v", "-c", ROOT / "pytest.ini", *arguments, scratch],
                cwd=scratch, env=os.environ | variables, capture_output=True, text=True, timeout=120, check=False,
            )
        return done.returncode, done.stdout + done.stderr

    def test_failures(self):
        """a failed test, subtest, set-up or import, a worker that exits and a hang each fail the run"""
        for other, message in (
            ("def test_it(self): self.fail('wrong')", "failures seen: 1"),
            ("def test_it(self):\n        with self.subTest(b'a', b=os): 1 / 0", "ZeroDivisionError"),
            ("setUpClass = classmethod(lambda _: 1 / 0); test_it = lambda _: None", "ZeroDivisionError"),
            ("import absent_module", "No module named 'absent_module'"),
            ("pytestmark = pytest.mark.extnded", "'extnded' not found"),
            ("def test_it(self): os._exit(0)", "crashed"),
            ("seconds_max = 0.1; test_it = lambda _: os.read(os.pipe()[0], 1)", "Timeout"),
        ):
            with self.subTest(other):
                code, output = self.run_samples(other, "-n", "1")
                self.assertNotEqual(code, 0, output)
                self.assertIn(message, output)

    def test_a_hang_after_a_failed_subtest_ends(self):
        code, output = self.run_samples("""seconds_max = 1
    def test_it(self):
        with self.subTest(): self.fail()
        os.read(os.pipe()[0], 1)""")
        self.assertEqual(code, 1, output)
        self.assertIn("Timeout", output)

    def test_selection(self):
        """each test is in one tier, and a filter takes dotted names"""
        for arguments, names in (
            (("--tier=quick", "--tier=core"), ["core", "quick"]),
            (("--tier=more",), ["ci", "it"]),
            (("--tier=extended",), ["extended"]),
            (("--tier=long",), ["long"]),
            (("-k", "samples.Good.test_q"), ["quick"]),
        ):
            code, output = self.run_samples("def test_it(self): pass", *arguments)
            self.assertEqual(code, 0, output)
            self.assertCountEqual(re.findall(r"::test_(\w+) .*PASSED", output), names)

    def test_nothing_starts_after_the_deadline(self):
        other = "setUpClass = classmethod(lambda _: 1 / 0); test_it = lambda _: None"
        code, output = self.run_samples(other, "-k", "Other", "--start-before=1")
        self.assertEqual(code, 0, output)
        self.assertRegex(output, r"(?m)^SKIPPED .*not reached before the deadline: \S*Other::test_it$")
        code, output = self.run_samples(other, "-k", "Other", f"--start-before={1 << 40}")
        self.assertEqual(code, 1, output)

    def test_ci_may_not_skip_a_core_test(self):
        for other in (
            "@pytest.mark.core\n    def test_it(self): self.skipTest('no tool')",
            "pytestmark = pytest.mark.core\n    @unittest.skip('no tool')\n    def test_it(self): pass",
        ):
            self.assertEqual(self.run_samples(other, CI="")[0], 0)
            code, output = self.run_samples(other, CI="true")
            self.assertEqual(code, 1, output)
            self.assertIn("CI must not skip a core test", output)
