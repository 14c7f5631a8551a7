"""pytest with our settings and plugin: no failure may get lost, and none starts after the deadline."""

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
class Good(unittest.TestCase):
    def test_good(self): pass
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

    def test_a_filter_takes_dotted_names(self):
        _, output = self.run_samples("def test_it(self): pass", "-k", "samples.Good.test_g")
        self.assertEqual(re.findall(r"::test_(\w+) .*PASSED", output), ["good"])

    def test_the_given_files_come_first_and_the_seed_orders_the_others(self):
        scratch = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in "abcdef":
            (scratch / f"test_{name}.py").write_text(f"def test_{name}(): pass")
        orders = []
        for seed in "121":
            _, output = self.run_samples("pass", scratch, f"--order-seed={seed}", f"--first=absent {scratch}/test_d.py")
            orders.append("".join(re.findall(r"::test_(\w) .*PASSED", output)))
        self.assertEqual([(order[0], len(order)) for order in orders], [("d", 6)] * 3)
        self.assertEqual([order == orders[0] for order in orders], [True, False, True])

    def test_nothing_starts_after_the_deadline(self):
        other = "pytestmark = pytest.mark.early; setUpClass = classmethod(lambda _: 1 / 0); test_it = lambda _: None"
        code, output = self.run_samples(other, "-k", "Other", "--start-before=1", CI="true")
        self.assertEqual(code, 0, output)
        self.assertRegex(output, r"(?m)^SKIPPED .*not reached before the deadline$")
        code, output = self.run_samples(other, "-k", "Other", f"--start-before={1 << 40}")
        self.assertEqual(code, 1, output)

    def test_ci_may_not_skip_a_core_or_early_test(self):
        for other in (
            "@pytest.mark.core\n    def test_it(self): self.skipTest('no tool')",
            "pytestmark = pytest.mark.early\n    @unittest.skip('no tool')\n    def test_it(self): pass",
        ):
            self.assertEqual(self.run_samples(other, CI="")[0], 0)
            code, output = self.run_samples(other, CI="true")
            self.assertEqual(code, 1, output)
            self.assertIn("CI must not skip this test", output)
