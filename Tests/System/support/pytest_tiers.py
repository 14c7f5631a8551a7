"""The pytest plugin that puts each test into one tier, selects tiers, and starts no test after a deadline."""

import os
import time

import pytest

TIERS = ("quick", "core", "cpu", "more", "extended", "long")
EXTENDED_DIRECTORIES = ("Tests/System/console/", "Tests/Deploy/packaging/", "cloud/tests/")


def tier(item):
    """The markers of a test include those of its class and module. pytest.ini describes them."""
    markers = {marker.name for marker in item.iter_markers()}
    if item.nodeid.startswith(EXTENDED_DIRECTORIES):
        markers.add("extended")
    if "ci" in markers:
        markers.discard("extended")
    return next((name for name in ("quick", "core", "long", "extended", "cpu") if name in markers), "more")


def pytest_addoption(parser):
    parser.addoption("--tier", action="append", choices=TIERS, help="run only this tier; repeatable")
    parser.addoption("--start-before", type=int, metavar="UNIX_TIME", help="skip the tests that would start later")
    parser.addoption("--list-tiers", action="store_true", help="with --collect-only, print each test's tier")


def pytest_collection_modifyitems(config, items):
    wanted = config.getoption("tier") or TIERS
    config.hook.pytest_deselected(items=[item for item in items if tier(item) not in wanted])
    items[:] = [item for item in items if tier(item) in wanted]


def pytest_report_collectionfinish(config, items):
    return [f"tier {tier(item)} {item.nodeid}" for item in items if config.getoption("list_tiers")]


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    deadline = item.config.getoption("start_before")
    if deadline is not None and time.time() >= deadline:
        # scripts/testing/queue.sh looks for this text.
        pytest.skip(f"not reached before the deadline: {item.nodeid}")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    """The manual cites the tests with the marker `core` as evidence, so CI must not skip one."""
    report = yield
    if report.skipped and item.get_closest_marker("core") and os.environ.get("CI") == "true":
        report.outcome, report.longrepr = "failed", f"CI must not skip a core test: {report.longrepr}"
    return report
