"""What `scripts/test ci` runs and when it stops, with stand-ins for the builds and the suites."""

import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[3]
SUITES = re.search(r"SUITES=\(([^)]*)\)", (ROOT / "scripts/testing/ci.sh").read_text())[1].split()
# The suite named by LAST moves the clock to minute MINUTE. It prints OUTPUT, and then runs the command THEN.
STAND_INS = r"""
install_packages() { :; }
install_build_packages() { :; }
build_all() { STARTED=$((SECONDS - 60 * ${BUILT:-0})); }
required_tests() { echo "$1" >>events; }
date() { echo $(($(command date +%s) + 60 * $(<minute))); }
suite() { [ "$1" != "${BROKEN:-}" ] || die "cannot install"; step "$(step_name "$@")" job "$@"; }
job() {
    step_name "$@" >>events
    [ "$1" = "${LAST:-}" ] || return 0
    echo "${OUTPUT:-}"
    echo "${MINUTE:-0}" >next && mv next minute
    ${THEN:-:}
}
"""


@pytest.mark.early
class Schedule(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="dst-ci-")))
        shutil.copytree(ROOT / "scripts", self.root / "scripts")
        with (self.root / "scripts/testing/ci.sh").open("a") as script:
            script.write(STAND_INS)
        subprocess.run(["git", "init", "--quiet"], cwd=self.root, check=True)
        self.commit("2027-01-01T00:00Z", "Tests/System/s3/test_a.py", "Tests/Deploy/helm/test_b.py")
        self.commit("2027-01-02T00:00Z", "charts/values.yaml")
        self.commit("2027-01-02T01:00Z", "Tests/System/faults/test_c.py")

    def commit(self, time, *names):
        for name in names:
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            (self.root / name).write_text("@pytest.mark.early\n")
        script = 'git add -A && git -c user.name=a -c user.email=a@example.invalid commit --quiet -m change'
        subprocess.run(["sh", "-c", script], cwd=self.root, env=os.environ | {"GIT_COMMITTER_DATE": time}, check=True)

    def run_ci(self, code=0, **variables):
        """Sets `self.output`, and returns what was started."""
        (self.root / "events").write_text("")
        (self.root / "minute").write_text("0")
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("TEST_")}
        done = subprocess.run(
            ["scripts/test", "ci"], cwd=self.root, env=inherited | variables,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120, check=False,
        )
        self.output = done.stdout
        self.assertEqual(done.returncode, code, done.stdout)
        return (self.root / "events").read_text().split()

    def test_changed_suites_then_the_upgrade_then_early_tests_then_the_rest(self):
        started = self.run_ci()
        self.assertEqual(started[:6], ["core", "faults", "helm", "upgrade", "s3-early", "simulations-early"])
        self.assertCountEqual(started[6:], set(SUITES) - {"faults", "helm", "upgrade"})

    def test_after_late_builds_only_the_readmes_command_runs(self):
        self.assertEqual(self.run_ci(BUILT="51"), ["quick"])
        self.assertIn("ended after minute 50", self.output)
        self.assertEqual(self.run_ci(BUILT="49", TEST_MINUTES="0"), ["core"])

    def test_nothing_starts_after_the_deadline(self):
        self.assertEqual(self.run_ci(LAST="helm", MINUTE="56"), ["core", "faults", "helm"])
        self.assertRegex(self.output, r"(?m)^upgrade .* not-reached$")

    def test_a_suite_that_runs_on_is_stopped_and_keeps_its_failures(self):
        hanging = {"LAST": "helm", "MINUTE": "71", "THEN": "sleep 600"}
        self.run_ci(**hanging, OUTPUT="test_a PASSED")
        self.assertRegex(self.output, r"(?m)^helm .* stopped$")
        self.run_ci(code=1, **hanging, OUTPUT="test_a FAILED")

    def test_a_failed_suite_or_installation_fails_the_run(self):
        self.assertIn("compose", self.run_ci(code=1, LAST="faults", THEN="false"))
        self.assertIn("faults failed", self.output)
        self.run_ci(code=1, BROKEN="helm")

    def test_bad_settings_are_refused(self):
        for variables in ({"TEST_MINUTES": "1h"}, {"TEST_JOBS": "auto"}):
            self.assertEqual(self.run_ci(code=1, **variables), [])
            self.assertIn("whole number", self.output)


class Workflow(unittest.TestCase):
    def test_each_suite_has_a_job(self):
        matrix = re.search(r"suite:\n((?: +- .*\n)+)", (ROOT / ".github/workflows/test.yml").read_text())[1]
        self.assertCountEqual(re.findall(r"- (.*)", matrix), ["unit", *SUITES])

    def test_each_folder_of_tests_is_a_suite(self):
        folders = {path.parent.name for path in ROOT.glob("Tests/*/*/test_*.py")}
        self.assertEqual(folders - set(SUITES), {"vms"})
