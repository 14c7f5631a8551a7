"""Runs test classes in several processes, since most tests wait more than they compute.

All workers go through the same list. A worker claims a class by creating its log file, and leaves its
outcome beside that file. Workers outlive a class, so what a module caches is shared between classes.
"""

import dataclasses
import json
import os
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from runner import Outcome, run_class

POLL_SECONDS = 0.2


def work(classes, directory):
    # As an exception, so that clusters are stopped.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    sys.stdout.reconfigure(line_buffering=True)
    own_output = os.dup(2)
    for name, tests in classes.items():
        try:
            log = os.open(directory / f"{name}.log", os.O_WRONLY | os.O_CREAT | os.O_EXCL)
        except FileExistsError:
            continue
        redirect(log)
        os.close(log)
        outcome = run_class(name, tests)
        redirect(own_output)
        partial = directory / f"{name}.partial"
        partial.write_text(json.dumps(dataclasses.asdict(outcome)))
        partial.rename(directory / f"{name}.json")


def redirect(descriptor):
    for stream in (sys.stdout, sys.stderr):
        stream.flush()
        os.dup2(descriptor, stream.fileno())


def run(names, argv, jobs):
    """The outcome of each class. Its output is printed in one piece when it is done."""
    with tempfile.TemporaryDirectory(prefix="dst-tests-") as scratch:
        command = [sys.executable, argv[0], "--worker", scratch, *argv[1:]]
        workers = [subprocess.Popen(command) for _ in names[:jobs]]
        try:
            return list(collect(names, Path(scratch), workers))
        finally:
            for worker in workers:
                worker.terminate()


def collect(names, directory, workers):
    pending, is_running = list(names), True
    # The watchdog of each worker bounds this loop.
    while is_running:
        time.sleep(POLL_SECONDS)
        is_running = any(worker.poll() is None for worker in workers)
        for name in pending.copy():
            log, outcome = directory / f"{name}.log", directory / f"{name}.json"
            if is_running and not outcome.exists():
                continue
            pending.remove(name)
            if log.exists():
                print(log.read_text(errors="replace"), end="", flush=True)
            if outcome.exists():
                yield Outcome(**json.loads(outcome.read_text()))
            else:
                yield Outcome(failures=[f"{name}: its worker exited before it was done"])
    for worker in workers:
        if worker.returncode != 0:
            yield Outcome(failures=[f"a worker exited with code {worker.returncode}"])
