"""Power cuts during erasure-coded writes and during conversion lose nothing that was acknowledged."""

import itertools
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest
from botocore.exceptions import BotoCoreError, ClientError

from aftermath import SWEEP_AGE, repair, settle
from cluster import wait_until
from content import MIB, content
from fragments import (
    WAIT_SECONDS,
    coded_chunks,
    inspect,
    large_copies,
    set_profile,
    wait_for_coded_writes,
    wait_for_none,
)
from trial import READ_TIMEOUT, Trial

SEED = 48
BUCKET = "kept"
SIZE = MIB + 70_001
WRITES_MAX = 200


class PowerCase(unittest.TestCase):
    seconds_max = 1800

    def cut(self, trial, nodes, mood):
        trial.cut_power(nodes, mood)
        trial.cluster.restart()
        trial.cluster.wait_well(WAIT_SECONDS)

    def listing(self, trial):
        return trial.cluster.s3(attempts=10).list_object_versions(Bucket=BUCKET)["Versions"]

    def read_all(self, trial):
        client = trial.cluster.s3()
        for version in self.listing(trial):
            body = client.get_object(Bucket=BUCKET, Key=version["Key"], VersionId=version["VersionId"])["Body"]
            self.assertTrue(body.read() == content(version["Key"], SIZE), version)

    def finish(self, trial):
        """The sweep removes exactly what the cuts left over, and any two nodes can then go."""
        cluster = trial.cluster
        repair(trial)
        for node in cluster.nodes:
            node.environment["SWEEP_AGE"] = SWEEP_AGE
        self.cut(trial, cluster.nodes, "none")
        settle(trial)
        checked = cluster.dstnode("fsck", "--deep")
        self.assertEqual(checked.returncode, 0, checked.stdout + checked.stderr)
        self.assertEqual(cluster.complaints() + cluster.ended, [])
        cluster.kill(trial.random.sample(cluster.of("storage"), 2))
        self.read_all(trial)


@pytest.mark.early
class CodedWrites(PowerCase):
    @contextmanager
    def writing(self, trial, acknowledged, numbers):
        """Writes are in flight when the block begins, and some were just acknowledged."""
        stop, wanted = threading.Event(), len(acknowledged) + 8

        def write(client):
            for number in itertools.islice(numbers, WRITES_MAX):
                if stop.is_set():
                    return
                try:
                    client.put_object(Bucket=BUCKET, Key=f"k{number}", Body=content(f"k{number}", SIZE))
                    acknowledged.add(f"k{number}")
                except (BotoCoreError, ClientError):
                    # The object may exist or not, but only as a whole.
                    stop.wait(0.2)

        clients = [trial.cluster.s3(gateway, attempts=1, read_timeout=READ_TIMEOUT) for gateway in (0, 1)]
        with ThreadPoolExecutor(4) as pool:
            writers = pool.map(write, clients * 2)
            try:
                wait_until("acknowledged writes", lambda: len(acknowledged) >= wanted, pause=0.005)
                yield
            finally:
                stop.set()
            list(writers)

    def test_power_cuts(self):
        """one, two and three storage nodes, then all ten nodes, lose power during coded writes"""
        with Trial("coded", SEED, ERASURE_CODING="3+2", GARBAGE_GRACE="1s") as trial:
            cluster, acknowledged, numbers = trial.cluster, set(), itertools.count()
            storage = cluster.of("storage")
            for nodes, mood in (
                (storage[:1], "none"), (storage[1:3], "torn"), (storage[2:], "none"),
                (cluster.nodes, "none"), (cluster.nodes, "torn"), (cluster.nodes, "oldest"),
            ):
                wait_for_coded_writes(cluster, BUCKET)
                # Keeps written fragments unsynced for longer.
                for node in nodes:
                    node.disk.set(sync_delay_ms=30)
                with self.writing(trial, acknowledged, numbers):
                    trial.cut_power(nodes, mood)
                cluster.mend()
                cluster.wait_well(WAIT_SECONDS)
                self.assertEqual(acknowledged - {version["Key"] for version in self.listing(trial)}, set())
                self.read_all(trial)
            wait_for_none(cluster, large_copies)
            self.finish(trial)


class Conversion(PowerCase):
    OBJECTS = 30

    def convert(self, trial, profile, unconverted):
        cluster = trial.cluster
        self.set_rate(cluster, "1MiB")
        set_profile(cluster, profile)
        for nodes, mood in ((cluster.nodes, "none"), (cluster.of("storage"), "torn"), (cluster.nodes, "each")):
            left = len(unconverted(inspect(cluster)))
            wait_until(
                "the conversion advances", lambda left=left: len(unconverted(inspect(cluster))) < left, WAIT_SECONDS
            )
            self.assertTrue(unconverted(inspect(cluster)), "the conversion ended before the power cut")
            self.cut(trial, nodes, mood)
        self.set_rate(cluster, "100MiB")
        wait_for_none(cluster, unconverted)

    def set_rate(self, cluster, rate):
        done = cluster.dstnode("erasure", "rate", rate)
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_power_cuts(self):
        """conversion to 3+2 and back resumes after each cut, and changes no version, ETag or time"""
        with Trial("conversion", SEED, GARBAGE_GRACE="1s") as trial:
            client = trial.cluster.s3(attempts=10)
            client.put_bucket_versioning(Bucket=BUCKET, VersioningConfiguration={"Status": "Enabled"})
            for key in [f"k{number}" for number in range(self.OBJECTS)] * 2:
                client.put_object(Bucket=BUCKET, Key=key, Body=content(key, SIZE))
            versions = self.listing(trial)
            for profile, unconverted, coded in (("3+2", large_copies, len(versions)), ("off", coded_chunks, 0)):
                self.convert(trial, profile, unconverted)
                self.assertEqual(len(coded_chunks(inspect(trial.cluster))), coded)
                self.assertEqual(self.listing(trial), versions)
                self.read_all(trial)
            self.finish(trial)
