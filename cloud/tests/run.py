#!/usr/bin/env python3
"""Runs the tests of one directory: `run.py DIRECTORY [part of a name] [files at a time]`."""

import io
import multiprocessing
import os
import sys
import unittest
from concurrent.futures import ProcessPoolExecutor, as_completed
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE))
sys.path.insert(0, str(HERE.parent / "common"))

# The longest files start first.
FIRST = ("test_up_aws", "test_up", "test_aws_provider")
# By module. The workers inherit it when they fork.
SUITES: dict[str, unittest.TestSuite] = {}


def collect(tests: unittest.TestSuite) -> None:
    for test in tests:
        if isinstance(test, unittest.TestSuite):
            collect(test)
        else:
            SUITES.setdefault(type(test).__module__, unittest.TestSuite()).addTest(test)


def run_file(name: str) -> tuple[bool, str]:
    """Whether the tests passed, and their report."""
    report, before = io.StringIO(), os.times()
    result = unittest.TextTestRunner(report, verbosity=2).run(SUITES[name])
    *cpu, wall = (now - then for now, then in zip(os.times(), before))
    return result.wasSuccessful(), f"-- {name}: {wall:.0f} s, CPU {sum(cpu):.0f} s\n{report.getvalue()}"


def main(directory, part="", jobs="1"):
    loader = unittest.TestLoader()
    if part:
        loader.testNamePatterns = [f"*{part}*"]
    tests = loader.discover(directory, top_level_dir=directory)
    if not tests.countTestCases():
        # A directory without tests is a mistake; a filter that fits none of this directory is not.
        return 0 if part else 1
    collect(tests)
    names = sorted(SUITES, key=lambda name: (*FIRST, name).index(name))
    with ProcessPoolExecutor(int(jobs), multiprocessing.get_context("fork")) as pool:
        runs = {pool.submit(run_file, name): name for name in names}
        for run in as_completed(runs):
            print(run.result()[1], file=sys.stderr, flush=True)
    failed = [name for run, name in runs.items() if not run.result()[0]]
    return f"failed: {', '.join(failed)}" if failed else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
