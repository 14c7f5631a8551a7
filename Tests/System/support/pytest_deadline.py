"""The pytest plugin for runs with a deadline: it orders the files, and starts no test after that time."""

import hashlib
import os
import time

import pytest

NOT_REACHED = "not reached before the deadline"


def pytest_addoption(parser):
    parser.addoption("--start-before", type=int, metavar="UNIX_TIME", help="skip the tests that would start later")
    parser.addoption("--order-seed", help="shuffle the files, so that successive runs reach different ones")
    parser.addoption("--first", default="", metavar="FILES", help="with --order-seed, begin with these files")


def pytest_collection_modifyitems(config, items):
    if seed := config.getoption("order_seed"):
        first = {config.rootpath / name for name in config.getoption("first").split()}
        items.sort(key=lambda item: (item.path not in first, hashlib.sha256(f"{seed}{item.path.name}".encode()).digest()))


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    deadline = item.config.getoption("start_before")
    if deadline is not None and time.time() >= deadline:
        pytest.skip(NOT_REACHED)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    """The tests with these markers guard the guarantees, so CI must not skip one for lack of a tool."""
    report = yield
    is_required = any(item.get_closest_marker(name) for name in ("core", "early"))
    if report.skipped and is_required and os.environ.get("CI") == "true" and NOT_REACHED not in str(report.longrepr):
        report.outcome, report.longrepr = "failed", f"CI must not skip this test: {report.longrepr}"
    return report
