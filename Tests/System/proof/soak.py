"""Trials with ever new seeds, one line of a record for each; see `scripts/soak`."""

import argparse
import itertools
import os
import re
import secrets
import signal
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

HERE = Path(__file__).resolve().parent
# Seeds are drawn from so many.
SEEDS = 1 << 31


class Processes:
    """Ten processes and nemeses: `trial.py`."""

    # Machines, their addresses and what they load are made for one trial at a time.
    jobs_max = 1
    # To start, to heal and to verify.
    more_seconds_max = 600

    def __init__(self, seconds):
        self.seconds = seconds or 60

    def command(self, seed, summary):
        return [
            sys.executable, HERE / "trial.py", "--seed", str(seed), "--seconds", str(self.seconds),
            "--summary", summary,
        ]

    def told(self, output, summary):
        """Nemeses and operations."""
        return summary.split("\t")

    def verdict(self, seed, lines):
        return [line for line in lines if line.startswith(f"seed {seed} failed")]


class Worlds:
    """Whole clusters in one thread: `dstsim cluster`."""

    jobs_max = 64
    # To heal, to settle, and to look for the fewest disasters that a world fails with.
    more_seconds_max = 3_600
    # One seed in so many is played twice: a failure that does not replay is of little use.
    REPLAYED = 10
    RESULT = re.compile(r"^seed \d+, (\S+): .* (\d+) operations, ", re.MULTILINE)

    def __init__(self, seconds):
        self.seconds = seconds

    def command(self, seed, _):
        told = ["--seconds", str(int(self.seconds))] if self.seconds else []
        told += ["--replay-every", str(self.REPLAYED)]
        return [os.environ["DSTSIM"], "cluster", "--seed", str(seed), *told]

    def told(self, output, _):
        """The scenario and operations."""
        found = self.RESULT.search(output)
        return list(found.groups()) if found else ["", ""]

    def verdict(self, seed, lines):
        return [line for line in lines if line.startswith("error: ")]


KINDS = {"worlds": Worlds, "processes": Processes}


class Soak:
    def __init__(self, kind, arguments):
        self.kind = kind
        self.commit = arguments.commit
        self.record = arguments.record
        self.logs = arguments.record.parent
        self.lock = threading.Lock()
        self.running = set()
        self.done = self.failed = 0
        self.is_stopped = False

    def trial(self, seed):
        """What was played, how many operations there were, and the verdict."""
        log_path = self.logs / f"{seed}.log"
        with tempfile.NamedTemporaryFile("r") as summary, open(log_path, "wb") as log:
            process = subprocess.Popen(
                self.kind.command(seed, summary.name),
                env={**os.environ, "DST_TEST_LOGS": str(self.logs)},
                stdout=log,
                stderr=log,
                # Of its own, so that an interrupt from the keyboard reaches us alone.
                start_new_session=True,
            )
            self.running.add(process)
            # Whoever stops all may not have seen it.
            if self.is_stopped:
                process.terminate()
            seconds_max = (self.kind.seconds or 0) + self.kind.more_seconds_max
            late = False
            try:
                process.wait(seconds_max)
            except subprocess.TimeoutExpired:
                late = True
            finally:
                end(process)
                self.running.discard(process)
            output = log_path.read_text(errors="replace")
            if process.returncode == 0:
                return *self.kind.told(output, summary.read()), "ok"
        if late:
            return "", "", f"failed: not done after {seconds_max:.0f} s"
        lines = output.splitlines()
        told = self.kind.verdict(seed, lines) or lines[-1:] or [f"failed: {process.returncode}"]
        return "", "", told[0][:300]

    def play(self, seed):
        if self.is_stopped:
            return
        began = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        played, operations, verdict = self.trial(seed)
        # What was ended halfway says nothing.
        if self.is_stopped and verdict != "ok":
            return
        line = "\t".join([began, self.commit, str(seed), played, operations, verdict])
        with self.lock:
            with open(self.record, "a") as record:
                record.write(line + "\n")
            print(line, flush=True)
            self.done += 1
            self.failed += verdict != "ok"
        if verdict == "ok":
            (self.logs / f"{seed}.log").unlink()

    def stop(self, *_):
        self.is_stopped = True
        for process in list(self.running):
            if process.poll() is None:
                process.terminate()


def end(process):
    """It ends what it has started."""
    if process.poll() is None:
        process.terminate()
        try:
            process.wait(120)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()


def drawn(arguments):
    if arguments.seed is not None:
        yield arguments.seed
        return
    for _ in range(arguments.runs) if arguments.runs else itertools.count():
        yield secrets.randbelow(SEEDS)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kind", nargs="?", choices=list(KINDS), default="worlds")
    parser.add_argument("--seconds", type=float, help="of trouble in each trial")
    parser.add_argument("--runs", type=int, help="stop after so many trials")
    parser.add_argument("--seed", type=int, help="this one, once")
    parser.add_argument("--jobs", type=int, default=1, help="trials at the same time")
    parser.add_argument("--record", type=Path, required=True)
    parser.add_argument("--commit", default="")
    arguments = parser.parse_args()
    kind = KINDS[arguments.kind](arguments.seconds)
    if not 1 <= arguments.jobs <= kind.jobs_max:
        parser.error(f"--jobs is 1 to {kind.jobs_max} for {arguments.kind}")
    arguments.record.parent.mkdir(parents=True, exist_ok=True)
    soak = Soak(kind, arguments)
    signal.signal(signal.SIGTERM, soak.stop)
    signal.signal(signal.SIGINT, soak.stop)

    seeds = drawn(arguments)

    def worker():
        while not soak.is_stopped:
            with soak.lock:
                seed = next(seeds, None)
            if seed is None:
                return
            soak.play(seed)

    with ThreadPoolExecutor(arguments.jobs) as pool:
        for worked in [pool.submit(worker) for _ in range(arguments.jobs)]:
            worked.result()
    print(f"{soak.done} trials, {soak.failed} failed; {soak.record}")
    return 1 if soak.failed else 0


if __name__ == "__main__":
    sys.exit(main())
