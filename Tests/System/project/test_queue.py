"""CI's queue, with stand-ins for the core and for the jobs; and the suites of the GitHub workflow."""

import configparser
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[3]
MORE = [
    "cpu step simulation_tests", "more integration a.py", "more integration b.py", "more console c.py",
    "more console d.py", "more compose e.py", "more helm f.py", "more proof g.py", "more scenario h",
]
EXTENDED = [f"extended integration i.py::Case{number}" for number in range(5)] + ["extended scenario j"]
# A job logs its start and its end. The one named by LAST moves the clock past any deadline.
STAND_INS = r"""
install_packages() { :; }
install_build_packages() { :; }
prepare_all_suites() { cp jobs.txt "$INVENTORY" && echo "${LISTING:-}" >"$LOGS/list-jobs.log"; }
core_tier() { prepare_all_suites && FIRST_JOB=${CORE_LEAVES:-1}; }
date() { if [ -e late ]; then echo 99999999999; else command date "$@"; fi; }
job() {
    echo "+$1" >>events
    [ "$1" != "${LAST:-}" ] || touch late
    sleep 0.05
    echo "-$1" >>events
    [ "$1" != "${FAILING:-}" ]
}
suite_pytest() { job "$3"; }
run_scenarios() { job "$1"; }
previous_build() { step previous job previous; }
upgrade_suite() { step upgrade job upgrade; }
simulation_tests() { [ -z "${CRASHING:-}" ] || exit 7; step simulation job simulation_tests; }
DST_COMMIT=${COMMIT:-00000000}
"""


def targets(jobs):
    return [job.split()[-1] for job in jobs]


@pytest.mark.core
class Queue(unittest.TestCase):
    def setUp(self):
        self.root = Path(tempfile.mkdtemp(prefix="dst-queue-"))
        self.addCleanup(shutil.rmtree, self.root)
        shutil.copytree(ROOT / "scripts", self.root / "scripts")
        with (self.root / "scripts/testing/tiers.sh").open("a") as tiers:
            tiers.write(STAND_INS)
        (self.root / "jobs.txt").write_text("\n".join([*MORE, *EXTENDED, "long integration k.py::Case", ""]))

    def run_tests(self, *arguments, code=0, **variables):
        """Sets `self.events` and `self.started`, and returns the output."""
        (self.root / "events").write_text("")
        (self.root / "late").unlink(missing_ok=True)
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("TEST_")}
        done = subprocess.run(
            ["scripts/test", *arguments], cwd=self.root, env=inherited | variables,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120, check=False,
        )
        self.assertEqual(done.returncode, code, done.stdout)
        self.events = (self.root / "events").read_text().split()
        self.started = [event[1:] for event in self.events if event[0] == "+"]
        return done.stdout

    def listed(self, start):
        return re.findall(r"(?m)^\d+ (.*)$", self.run_tests("queue", start))

    def test_the_commit_selects_the_start_within_each_tier(self):
        firsts = set()
        for start in "abcdef":
            jobs = self.listed(start)
            self.assertEqual(jobs[:2], ["cpu step previous_build", "more upgrade all"])
            self.assertCountEqual(jobs[2 : 2 + len(MORE)], MORE)
            self.assertCountEqual(jobs[2 + len(MORE) :], EXTENDED)
            firsts.add(jobs[2 + len(MORE)])
        self.assertGreater(len(firsts), 1)
        self.assertEqual(self.listed("f"), jobs)

    def test_each_job_runs_once_and_apart_from_other_kinds(self):
        self.assertIn("did not reach 0", self.run_tests("ci"))
        self.assertCountEqual(self.started, ["previous", "upgrade", *targets(MORE + EXTENDED)])
        self.assertEqual(self.events[:2], ["+previous", "-previous"])
        running = set()
        for event in self.events:
            (running.add if event[0] == "+" else running.remove)(event[1:])
            timed = running - {"h", "j"}
            for apart in ({"simulation_tests"}, {"g.py"}, {"e.py", "f.py"}):
                self.assertTrue(timed <= apart or not timed & apart, running)
            self.assertFalse({"c.py", "d.py"} <= running)

    def test_the_printed_commands_run_the_selection_and_the_rest(self):
        output = self.run_tests("ci", LAST="g.py", COMMIT="0123abcd", CORE_LEAVES="3")
        started = self.started
        self.assertIn("g.py", started)
        rest = set(targets(MORE + EXTENDED)) - set(started)
        self.assertIn("i.py::Case0", rest)
        self.assertIn(f"did not reach {len(rest)}.", output)
        self.assertIn("extended-integration-i.Case0", output.partition("Not reached:")[2])
        for label, expected in (("Repeat this selection", started), ("Run the jobs not reached", rest)):
            self.run_tests(*re.search(f"{label}: +scripts/test (.*)", output)[1].split())
            self.assertCountEqual(self.started, expected)

    def test_a_job_may_always_run_alone(self):
        self.run_tests("queue", "a", "3-6", TEST_JOBS="0")
        self.assertEqual(len(self.started), 4)

    def test_a_deadline_of_zero_starts_nothing(self):
        self.assertIn("started 0 jobs", self.run_tests("ci", TEST_MINUTES="0"))
        self.assertEqual(self.started, [])

    def test_a_failed_or_crashed_job_fails_the_run(self):
        output = self.run_tests("ci", code=1, FAILING="i.py::Case3", CRASHING="1")
        self.assertIn("extended-integration-i.Case3 failed", output)
        self.assertIn("the job exited with code 7", output)
        self.assertIn("Repeat this selection", output)
        self.run_tests("ci", code=1, FAILING="j")

    def test_bad_arguments_are_refused(self):
        self.assertIn("whole number", self.run_tests("ci", code=1, TEST_MINUTES="1h"))
        self.assertIn("whole number", self.run_tests("ci", code=1, TEST_JOBS="auto"))
        self.assertIn("takes a start", self.run_tests("queue", "3-6", code=1))
        self.assertIn("other numbers", self.run_tests("queue", "a", "3-6", code=1, LISTING="SKIPPED Helm tests"))
        for jobs in ("0-1", "5-3", "3", "3-999"):
            self.run_tests("queue", "a", jobs, code=1)
            self.assertEqual(self.started, [])


class Workflow(unittest.TestCase):
    def test_each_suite_has_a_job(self):
        matrix = re.search(r"suite:\n((?: +- .*\n)+)", (ROOT / ".github/workflows/test.yml").read_text())[1]
        suites = re.search(r"SUITES=\((.*)\)", (ROOT / "scripts/testing/queue.sh").read_text())[1].split()
        settings = configparser.ConfigParser()
        settings.read(ROOT / "pytest.ini")
        folders = [f"integration {folder}/" for folder in settings["pytest"]["testpaths"].split()]
        expected = {"unit", "simulations", "upgrade", *suites, *folders} - {"integration"}
        self.assertCountEqual(re.findall(r"- (.*)", matrix), expected)
