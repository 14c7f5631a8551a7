#!/usr/bin/env python3
"""Runs the tests of a directory, by default the integration tests."""

import argparse
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE))

import parallel
import runner
import selection


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("part", nargs="?", default="", help="only tests whose name contains this")
    parser.add_argument("--in", dest="directory", type=Path, default=HERE)
    parser.add_argument("--but", metavar="PART", help="no tests whose name contains this")
    parser.add_argument(
        "--group", action="append", choices=selection.GROUPS, help="only these of Tests/groups.txt"
    )
    parser.add_argument("--jobs", type=int, default=1, help="how many test classes run at once")
    parser.add_argument("--worker", type=Path, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.jobs < 1:
        parser.error("--jobs must be at least 1")
    directory = options.directory.resolve()
    sys.path.insert(0, str(directory))
    classes = selection.select(directory, options.part, options.but, options.group)
    if not classes:
        print(f"no test in {directory} has '{options.part}' in its name", file=sys.stderr)
        return 2
    if options.worker:
        parallel.work(classes, options.worker)
        return 0
    if options.jobs == 1 or len(classes) == 1:
        return runner.report([runner.run_class(name, tests) for name, tests in classes.items()])
    return runner.report(parallel.run(list(classes), sys.argv, options.jobs))


if __name__ == "__main__":
    sys.exit(main())
