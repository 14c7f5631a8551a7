"""kill -9 and power cuts of a single NODE_TYPE=all node, which has no other copy to recover from."""

import signal
import sys
import tempfile
import unittest
from contextlib import contextmanager
from pathlib import Path

import pytest
from botocore.exceptions import ClientError

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE), str(HERE.parent / "support")]

from all_in_one import AllInOneCluster
from cluster import wait_until
from content import KIB, content
from load import Load
from power import MOODS, Disk, build
from writers import Writers, verify

SEED = 46
# The process dies, and the page cache keeps what was not synced. Other crashes are power cuts.
KILL = "kill -9"
OBJECTS = {"inline": content("inline", 100), "chunked": content("chunked", 200 * KIB)}


class Machine(AllInOneCluster):
    """One node on a disk that can lose power. `lie`: files whose syncs do nothing."""

    def __init__(self, library, lie, **settings):
        super().__init__("proof-one", **settings)
        self.only = self.nodes[0]
        self.disk = Disk(self.only.data, self.directory / "disk", lie)
        self.only.environment.update(LD_PRELOAD=str(library), **self.disk.environment())

    def crash(self, how):
        self.only.kill()
        assert self.only.process.returncode == -signal.SIGKILL, self.only.tail()
        if how != KILL:
            self.disk.cut(f"{SEED} {self.disk.count('syncs')}", how)

    def crash_while_starting(self, sync, how):
        """Before that sync of the start, or once the node is ready if the start has fewer."""
        self.disk.set(kill_at_sync=self.disk.count("syncs") + sync)
        node = self.only.start()
        wait_until("the crash", lambda: not node.is_running or node.is_ready(), pause=0.02)
        self.crash(how)
        self.disk.mend()

    def write(self):
        client = self.s3(attempts=1)
        client.create_bucket(Bucket="first")
        for key, body in OBJECTS.items():
            client.put_object(Bucket="first", Key=key, Body=body)

    def read(self):
        client = self.s3(attempts=1)
        return {key: client.get_object(Bucket="first", Key=key)["Body"].read() for key in OBJECTS}


class OneNodeCase(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.library = build("unsynced", cls.enterClassContext(tempfile.TemporaryDirectory()))

    @contextmanager
    def machine(self, lie="", **settings):
        machine, failed = Machine(self.library, lie, **settings), True
        try:
            yield machine
            self.assertEqual([], machine.disk.complaints())
            failed = False
        finally:
            machine.close(keep=failed)

    def check_under_load(self, crashes):
        with self.machine(GARBAGE_GRACE="1s") as machine:
            client = machine.start().s3(attempts=1, read_timeout=15)
            for bucket in ("contended", "kept"):
                client.create_bucket(Bucket=bucket)
            load = Load([client], "contended", seed=SEED, threads=4, witnesses=True)
            writers = Writers(
                machine, "kept", count=2, overwrite=True, pause_seconds=0.05, parts=True, delete=True
            )
            with load, writers:
                for how in [*crashes, None]:
                    load.wait_for(writes=10, reads=10)
                    writers.wait_for(10)
                    if how:
                        machine.crash(how)
                        machine.start()
            load.verify(self)
            verify(self, machine, writers)
            for command in ("prove", "fsck"):
                done = machine.dstnode(command)
                self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def check_first_write(self, machine):
        """Starts the node, and cuts the power as soon as it has acknowledged its first objects.

        Returns the number of syncs before it was ready."""
        syncs = machine.start().disk.count("syncs")
        machine.write()
        secrets = machine.secrets()
        machine.crash("none")
        self.assertEqual(machine.start().read(), OBJECTS)
        self.assertEqual(machine.secrets(), secrets)
        self.assertEqual(len(machine.status()["nodes"]), 3, "a role has changed its identity")
        return syncs

    def check_first_start(self, sync, how):
        with self.subTest(sync=sync, how=how), self.machine() as machine:
            machine.crash_while_starting(sync, how)
            self.check_first_write(machine)


class OneNode(OneNodeCase):
    @pytest.mark.early
    def test_under_load(self):
        """acknowledged writes survive kill -9 and power cuts, and the history is linearizable"""
        self.check_under_load([KILL, "none", "torn"])

    def test_first_start(self):
        """a crash during or just after the first start needs no operator and loses nothing"""
        with self.machine() as machine:
            syncs = self.check_first_write(machine)
        for share, how in ((0.15, KILL), (0.4, "torn"), (0.9, "none")):
            self.check_first_start(int(syncs * share), how)


@pytest.mark.long
class EveryCrash(OneNodeCase):
    # test_first_start starts a node over 300 times.
    seconds_max = 1800

    def test_under_load(self):
        """every kind of crash, three times"""
        self.check_under_load([KILL, *MOODS] * 3)

    def test_first_start(self):
        """a crash before each sync of the first start"""
        with self.machine() as machine:
            syncs = self.check_first_write(machine)
        crashes = (KILL, "none", "torn")
        for sync in range(1, syncs + 1):
            self.check_first_start(sync, crashes[sync % len(crashes)])

    def test_a_missing_sync_is_detected(self):
        """without the syncs of chunks, the same check fails"""
        with (
            self.machine(lie="storage/chunks/segments/segment-*") as machine,
            self.assertRaisesRegex(ClientError, "GetObject"),
        ):
            self.check_first_write(machine)


if __name__ == "__main__":
    unittest.main()
