"""One trial: a cluster, clients, nemeses by seed; at the end everything is mended and verified."""

import argparse
import json
import random
import shutil
import signal
import sys
import time
import traceback
import unittest
from dataclasses import asdict
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE), str(HERE.parent / "support")]

from aftermath import copies_in_place, repair, rest, restart_later, rot, settle
from cluster import DSTNODE, LOGS
from crowd import Crowd
from load import Load
from machines import ProofCluster
from nemeses import ALL, CHOSEN, CROWDED
from usage import held
from writers import Writers, verify

# Requests to whatever hangs are given up after so long: later than a gateway gives up.
READ_TIMEOUT = 15
WELL_SECONDS_MAX = 120


class NotBegun(AssertionError):
    """There was no cluster to try anything on: that shows no bug that was looked for."""


class Trial:
    """`with` makes and ends the cluster; a failure leaves logs and the history behind."""

    def __init__(self, name, seed=1, lie="", **settings):
        self.name, self.seed = name, seed
        self.random = random.Random(f"trial {seed}")
        self.cluster = ProofCluster(name, lie, **settings)
        # What happened, with seconds since the beginning.
        self.told = []
        self.load = self.writers = self.crowd = None
        # Kinds of nemeses that are yet to have their turn.
        self.deck = []
        self.began = time.monotonic()

    def __enter__(self):
        try:
            self.cluster.open().start()
            self.cluster.wait_well()
            client = self.cluster.s3(attempts=10)
            for bucket in ("contended", "kept", "once"):
                client.create_bucket(Bucket=bucket)
        except BaseException as error:
            self.cluster.close(keep=True)
            if isinstance(error, AssertionError):
                raise NotBegun(error) from error
            raise
        return self

    def __exit__(self, kind, error, _):
        try:
            self.stop_clients()
        except AssertionError as late:
            self.tell("clients", f"{late}")
        failed = error is not None
        if failed:
            self.tell("failed", "".join(traceback.format_exception(error))[-4000:])
            self.keep()
            print(f"seed {self.seed} failed: {error}", flush=True)
        damage = self.cluster.catalogue_damage() if isinstance(error, AssertionError) else []
        self.cluster.close(keep=failed)
        if damage:
            # It is the likely cause of whatever has failed.
            raise AssertionError("\n".join([f"{error}", *damage])) from error

    def tell(self, what, words):
        line = f"{time.monotonic() - self.began:7.2f} {what}: {words}"
        self.told.append(line)
        print(line, flush=True)

    def keep(self):
        directory = LOGS / self.cluster.directory.name
        directory.mkdir(parents=True, exist_ok=True)
        (directory / "nemeses.txt").write_text(f"seed {self.seed}\n" + "\n".join(self.told) + "\n")
        if self.load:
            with open(directory / "history.jsonl", "w") as file:
                for operation in sorted(self.load.history.operations, key=lambda o: o.began):
                    file.write(json.dumps(asdict(operation)) + "\n")

    # Clients

    def start_clients(self, threads=4, writers=2, large=True):
        """Those of `load` contend for a few keys; those of `writers` put ever new objects, of which
        some have many chunks."""
        clients = [
            self.cluster.s3(gateway, attempts=1, read_timeout=READ_TIMEOUT) for gateway in (0, 1)
        ]
        self.load = Load(clients, "contended", seed=self.seed, threads=threads, witnesses=True)
        self.writers = Writers(
            self.cluster, "kept", count=writers, large=large, overwrite=True, pause_seconds=0.05,
            read_timeout=READ_TIMEOUT, parts=True, delete=True,
        )
        self.crowd = Crowd(clients, "once")
        self.load.__enter__()
        self.writers.__enter__()
        self.wait_for_clients()

    def wait_for_clients(self, requests=20, seconds=60):
        """Until so many more requests of each kind were answered well: the cluster serves."""
        self.load.wait_for(writes=requests, reads=requests, seconds=seconds)
        self.writers.wait_for(requests, seconds=seconds)

    def stop_clients(self):
        if self.load:
            self.load._stop.set()
            self.writers.stop()
            self.load.stop()

    # Trouble

    def disturb(self, seconds, kinds=ALL, hold=(1.5, 5.0), rest=(0.3, 1.5)):
        """Nemeses one after another, most times two at once, for so long; each kind has its turn
        before one comes again."""
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            count = min(self.random.choice([1, 2, 2]), len(kinds))
            if len(self.deck) < count:
                self.deck = [*self.deck, *self.random.sample(kinds, len(kinds))]
            kinds_now, self.deck = self.deck[:count], self.deck[count:]
            self.disturb_once(kinds_now, hold)
            time.sleep(self.random.uniform(*rest))

    def disturb_once(self, kinds, hold=(0, 0)):
        nemeses = [kind(self.cluster, self.random) for kind in kinds]
        for nemesis in nemeses:
            self.tell(type(nemesis).__name__, nemesis.begin())
        least = max(nemesis.seconds_min for nemesis in nemeses)
        time.sleep(max(least, self.random.uniform(*hold)))
        for nemesis in nemeses:
            nemesis.end()
        self.tell("ended", " ".join(type(nemesis).__name__ for nemesis in nemeses))

    def replace(self):
        """A storage node is drained, and gone the moment that it may be: what it alone has by then,
        it can hand to nobody. Another joins while many write."""
        cluster = self.cluster
        self.wait_well()
        node = self.random.choice(cluster.of("storage"))
        cluster.retire(node, WELL_SECONDS_MAX)
        # Time passes between the copying of a partition and the map that tells of it.
        for coordinator in cluster.of("coordinator"):
            coordinator.disk.set(sync_delay_ms=150)
        with copies_in_place(self), self.crowd.writing():
            newcomer = cluster.grow()
            cluster.wait_for_share(newcomer, WELL_SECONDS_MAX)
            cluster.mend()
        self.tell("replaced", f"{node.name} by {newcomer.name}")

    def cut_power(self, nodes, mood=None):
        cut = self.cluster.cut_power(nodes, self.random.getrandbits(32), mood)
        for name, told in cut.items():
            self.tell("power cut", f"{name} {told}")

    # Verdict

    def finish(self):
        """Mends everything, waits until all is well, and verifies all that was acknowledged."""
        self.recover()
        self.verify()

    def recover(self):
        self.cluster.mend()
        self.wait_well()
        self.tell("well", "again")
        self.wait_for_clients(requests=5)

    def wait_well(self):
        """A cluster whose nodes all serve and that does not get well may have lost what it would
        have to copy: that is the verdict then."""
        try:
            self.cluster.wait_well(WELL_SECONDS_MAX)
        except AssertionError as unwell:
            self.tell("unwell", f"{unwell}")
            if all(node.is_ready() for node in self.cluster.nodes):
                self.verify_objects()
            raise

    def verify_objects(self):
        self.stop_clients()
        case = unittest.TestCase()
        self.load.verify(case)
        for gateway in (0, 1):
            verify(case, self.cluster, self.writers, gateway)
        self.crowd.verify(self.cluster.s3())

    def verify(self):
        self.verify_objects()
        case = unittest.TestCase()
        case.assertEqual([], self.cluster.complaints(), "what the disks could not follow")
        several = {led: who for led, who in self.cluster.leaders().items() if len(who) > 1}
        case.assertEqual({}, several, "terms with two leaders")
        crashed = [text for text in self.cluster.ended if "ended with -" in text]
        case.assertEqual([], crashed, "processes that fell instead of stopping")
        self.cluster.look(self.cluster.nodes)
        case.assertEqual([], self.cluster.greed, "more than a node may take of its machine")
        self.cluster.wait_well(WELL_SECONDS_MAX)
        counts = self.load.history.counts()
        objects, operations = len(self.writers.acked) + len(self.crowd.acked), sum(counts.values())
        self.tell("verified", f"{objects} objects, {operations} operations")

    def operations(self):
        return len(self.load.history.operations) + len(self.writers.begun) if self.load else 0

    def kinds(self):
        """The nemeses that there were, with their counts."""
        found = {}
        for line in self.told:
            kind = line.split()[1].rstrip(":")
            if kind in {nemesis.__name__ for nemesis in (*ALL, *CHOSEN, *CROWDED)}:
                found[kind] = found.get(kind, 0) + 1
        return " ".join(f"{kind}*{count}" for kind, count in sorted(found.items()))


def run(seed, seconds, bug="", program=DSTNODE):
    """A whole trial: mixed nemeses while nodes join and go, and then a power cut of all."""
    # At times what is deleted goes at once, and with it room on the disks.
    grace = random.Random(f"grace {seed}").choice(["1s", "15m"])
    settings = {"DST_BUG": bug, "DST_TESTS": "1"} if bug else {}
    trial = Trial("trial", seed, program=program, GARBAGE_GRACE=grace, **settings)
    with trial:
        cluster = trial.cluster
        trial.start_clients()
        trial.disturb(seconds / 2)
        cluster.grow()
        trial.disturb(seconds / 2)
        for kind in CHOSEN:
            trial.wait_for_clients(requests=10)
            trial.disturb_once([kind])
        for kind in CROWDED:
            trial.wait_for_clients(requests=10)
            with trial.crowd.writing():
                trial.disturb_once([kind])
        trial.replace()
        trial.cut_power(cluster.nodes)
        trial.recover()
        trial.stop_clients()
        # Before everything is read: a reader has copies made that nobody else had missed.
        repair(trial)
        trial.verify()
        # Again, with nobody writing: what a restart has read must be as durable as what it wrote.
        trial.cut_power(cluster.nodes)
        restart_later(trial)
        trial.verify()
        settle(trial)
        before = {node: held(node) for node in cluster.nodes}
        rot(trial)
        rest(trial, before)
    return trial


def knows_bugs(program):
    """Whether it is a build in which bugs can be switched on."""
    path = shutil.which(program)
    return path is not None and b"a mutation (deliberate bug) is enabled" in Path(path).read_bytes()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, required=True)
    parser.add_argument("--seconds", type=float, default=60)
    parser.add_argument("--bug", default="", help="one to switch on, of a build that knows bugs")
    parser.add_argument("--summary", help="file for one line: nemeses, operations")
    arguments = parser.parse_args()
    if arguments.bug and not knows_bugs(DSTNODE):
        parser.error(f"{DSTNODE} is no build that knows bugs (scripts/test mutations)")

    def stop(*_):
        # Once: told again, it would leave what it is ending.
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        raise SystemExit("told to stop")

    signal.signal(signal.SIGTERM, stop)
    trial = run(arguments.seed, arguments.seconds, arguments.bug)
    if arguments.summary:
        Path(arguments.summary).write_text(f"{trial.kinds()}\t{trial.operations()}")


if __name__ == "__main__":
    main()
