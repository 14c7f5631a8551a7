"""Runs the tests of one class, and reports the outcomes of a run.

Each test is bounded in time by a watchdog that ends this process, so that a hang is a failure with
a traceback and not a stuck machine.
"""

import dataclasses
import faulthandler
import os
import re
import sys
import time
import unittest

TEST_SECONDS_MAX = 600


@dataclasses.dataclass
class Outcome:
    passed: int = 0
    skipped: int = 0
    failures: list = dataclasses.field(default_factory=list)


class Result(unittest.TextTestResult):
    passed = 0

    def addSuccess(self, test):
        super().addSuccess(test)
        self.passed += 1

    def startTest(self, test):
        super().startTest(test)
        self._began = time.monotonic()
        faulthandler.dump_traceback_later(getattr(test, "seconds_max", TEST_SECONDS_MAX), exit=True)

    def stopTest(self, test):
        # For the tear-down of the class.
        faulthandler.dump_traceback_later(TEST_SECONDS_MAX, exit=True)
        self.stream.writeln(f"      {time.monotonic() - self._began:.1f} s")
        super().stopTest(test)

    # At once, not at the end: the watchdog, or whoever loses patience, may come before.

    def addFailure(self, test, error):
        super().addFailure(test, error)
        self.stream.writeln(self.failures[-1][1])

    def addError(self, test, error):
        super().addError(test, error)
        self.stream.writeln(self.errors[-1][1])

    def addSubTest(self, test, subtest, error):
        super().addSubTest(test, subtest, error)
        if error is not None:
            kind = self.failures if issubclass(error[0], test.failureException) else self.errors
            self.stream.writeln(kind[-1][1])

    def printErrors(self):
        pass

    def getDescription(self, test):
        return test.shortDescription() or str(test)


def run_class(name, tests):
    before = os.times()
    faulthandler.dump_traceback_later(TEST_SECONDS_MAX, exit=True)
    result = unittest.TextTestRunner(resultclass=Result, verbosity=2).run(unittest.TestSuite(tests))
    after = os.times()
    cpu = sum(after[:4]) - sum(before[:4])
    print(f"== {name}: {after.elapsed - before.elapsed:.0f} s, {cpu:.0f} CPU-s\n", file=sys.stderr)
    failures = [f"{test.id()}: passed unexpectedly" for test in result.unexpectedSuccesses]
    for test, trace in result.failures + result.errors:
        reasons = [line for line in trace.splitlines() if re.match(r"[\w.]+(: |$)", line)]
        failures.append(f"{test.id()}: {(reasons or [''])[-1][:300]}")
    return Outcome(result.passed, len(result.skipped), failures)


def report(outcomes):
    """Returns the exit code. Repeats each reason, since often only the end of the output is shown."""
    failures = [failure for outcome in outcomes for failure in outcome.failures]
    for failure in failures:
        print(f"failed: {failure}")
    passed = sum(outcome.passed for outcome in outcomes)
    skipped = sum(outcome.skipped for outcome in outcomes)
    print(f"{passed} passed, {len(failures)} failed, {skipped} skipped", flush=True)
    return 1 if failures else 0
