"""The pytest plugin of all suites: filters, time limits and unittest's result lists."""

import signal
import threading

import pytest
import pytest_timeout

WATCHDOG = pytest.StashKey[threading.Timer]()


def pytest_configure():
    # As an exception, so that clusters are stopped.
    signal.signal(signal.SIGTERM, signal.default_int_handler)


def pytest_itemcollected(item):
    # Lets -k match "module.Class.test" and "System/faults/".
    item.extra_keyword_matches.update((f"{item.path.stem}.{item.getmodpath()}", item.nodeid))
    if seconds := getattr(item.cls, "seconds_max", None):
        item.add_marker(pytest.mark.timeout(seconds))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item):
    try:
        return (yield)
    finally:
        if WATCHDOG in item.stash:
            item.stash[WATCHDOG].cancel()


def pytest_timeout_set_timer(item, settings):
    """Ends the process some time after a test's limit.

    pytest-timeout raises only once, and not at all after a failed subtest.
    """
    if not item.config.getoption("usepdb"):
        grace = min(max(settings.timeout, 3), 120)
        item.stash[WATCHDOG] = threading.Timer(settings.timeout + grace, pytest_timeout.timeout_timer, (item, settings))
        item.stash[WATCHDOG].start()


def pytest_runtest_setup(item):
    """Test classes read `result.failures` and `result.errors` to keep the logs of a failed cluster.

    pytest passes its item as the result, and the item has neither list.
    """
    item.failures, item.errors = [], []

    def recording(report):
        def record(test, *arguments):
            if arguments[-1] is not None:
                item.failures.append((test, arguments[-1]))
            report(test, *arguments)

        return record

    for name in ("addError", "addFailure", "addSubTest"):
        if hasattr(item, name):
            setattr(item, name, recording(getattr(item, name)))
