"""Lasting refusals show in `dstnode status`, and their remedies end them."""

import json
import os
import re
import struct
import subprocess
import time
from pathlib import Path

from botocore.exceptions import ClientError

from chunk_counts import wait_for_chunks
from cluster import Cluster, clock_library, http_get, wait_until
from cluster_case import ClusterCase
from sqlite_files import connect, wait_for_checksums

# Below the coordinator's reserve, while the storage node is not nearly full.
FREE = 900 << 20
CHUNKED = b"x" * 20_000


def small_cluster(name, gateways=1, **settings):
    settings = {"REPLICATION_FACTOR": 1, "METADATA_RANGES": 1, **settings}
    return Cluster(name, coordinators=1, storage=1, gateways=gateways, **settings)


def preload(cluster, name):
    library = cluster.directory / f"{name}.so"
    source = Path(__file__).resolve().parents[1] / f"support/{name}.c"
    subprocess.run(
        ["cc", "-Wall", "-Werror", "-shared", "-fPIC", "-o", library, source, "-ldl"], check=True
    )
    return str(library)


def put(s3, bucket, key="key", body=b"x"):
    """The error code, or `ok`."""
    try:
        s3.put_object(Bucket=bucket, Key=key, Body=body)
    except ClientError as error:
        return error.response["Error"]["Code"]
    return "ok"


class RefusalCase(ClusterCase):
    def command(self, *arguments):
        done = self.cluster.dstnode(*map(str, arguments))
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def wait_for_status(self, pattern, code, seconds=60):
        def shows():
            done = self.cluster.dstnode("status")
            assert done.returncode == code and re.search(pattern, done.stdout), done.stdout
            return True

        wait_until(pattern, shows, seconds, pause=0.3)

    def backups(self):
        return json.loads(self.command("backup", "list", "--json"))["backups"]


class OtherGateway(RefusalCase):
    @classmethod
    def make_cluster(cls):
        cluster = small_cluster("refusals", gateways=2)
        cls.pipe = cluster.directory / "audit"
        os.mkfifo(cls.pipe)
        cluster.node("g2").environment.update(
            AUDIT_LOG=str(cls.pipe), AUDIT_OVERFLOW="block", AUDIT_BUFFER="64KiB"
        )
        return cluster

    def test_quota(self):
        """a quota that refuses writes is named, and leaves the cluster healthy"""
        bucket = self.bucket()
        self.command("bucket", "quota", bucket, "--objects", "0")
        self.assertEqual(put(self.cluster.s3(1), bucket), "QuotaExceeded")
        self.wait_for_status(f"g2: refused requests: 1, .*{bucket}.*dstnode bucket quota", 0)
        self.assertIn(bucket, self.cluster.status()["notes"][0])

    def test_audit_sink(self):
        """a blocked audit sink is a problem until it is read again"""
        bucket, s3 = self.bucket(), self.cluster.s3(1, attempts=1)
        wait_until("a refusal", lambda: put(s3, bucket, "k" * 1000) == "SlowDown", pause=0)
        self.wait_for_status("g2: its audit log is full", 2)
        with subprocess.Popen(["cat", self.pipe], stdout=subprocess.DEVNULL) as reader:
            try:
                self.wait_for_status("all is well", 0)
                self.assertEqual(put(s3, bucket), "ok")
            finally:
                reader.kill()


class TooFewNodes(RefusalCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = small_cluster("too-few", REPLICATION_FACTOR=2)
        for node in cls.cluster.nodes:
            node.start()

    def test_no_map(self):
        """a cluster without enough storage nodes for its first map is not healthy"""
        self.wait_for_status("too few storage nodes .* 1 of REPLICATION_FACTOR=2", 2)
        self.cluster.add_storage("s2").start()
        self.wait_for_status("all is well", 0)


class LateStorage(RefusalCase):
    @classmethod
    def make_cluster(cls):
        return small_cluster("late-storage")

    def test_before_the_first_heartbeat(self):
        """after a restart, a storage node that has not reported counts as neither up nor full"""
        bucket, s3 = self.bucket(), self.cluster.s3(attempts=1)
        self.cluster.kill_all()
        gateway = self.cluster.node("g1").start()
        wait_until("the gateway listens", lambda: http_get(gateway.address, "/health"))
        self.cluster.node("c1").start()
        wait_until("an inline object", lambda: put(s3, bucket) == "ok")
        with self.subTest("readiness"):
            status, reason = http_get(gateway.address, "/ready")
            self.assertEqual(status, 503)
            self.assertIn("0 storage nodes are up", reason)
        with self.assertRaisesRegex(ClientError, "SlowDown") as refusal:
            s3.put_object(Bucket=bucket, Key="key", Body=CHUNKED)
        self.assertNotIn("full", str(refusal.exception))
        self.cluster.start()
        self.assertEqual(put(self.cluster.s3(attempts=1), bucket, body=CHUNKED), "ok")


class SharedDisk(RefusalCase):
    @classmethod
    def make_cluster(cls):
        cluster = small_cluster("shared-disk", GARBAGE_GRACE="1s")
        library = preload(cluster, "free_space")
        for name in ("c1", "s1"):
            free = cluster.directory / f"{name}.free"
            cluster.node(name).environment.update(LD_PRELOAD=library, FREE_SPACE_FILE=str(free))
        return cluster

    def test_pins(self):
        """pins are released for a full coordinator once it shares the storage node's disk"""
        bucket, s3, directory = self.bucket(), self.cluster.s3(attempts=1), self.cluster.directory
        self.assertEqual(put(s3, bucket, body=CHUNKED), "ok")
        self.command("backup", "create", "--to", directory / "backups")
        s3.delete_object(Bucket=bucket, Key="key")
        (directory / "c1.free").write_text(str(FREE))
        self.wait_for_status("backup pins keep .*--keep-files", 2)
        self.assertEqual(self.backups()[0]["pin"], "held")
        (directory / "s1.free").write_text(str(FREE))
        self.wait_for_status("the pin of the last backup, .* was released", 2)
        wait_for_chunks(self.cluster, 0)


class CorrectedClocks(RefusalCase):
    """The clocks move by less than the 15 minutes that signatures allow."""

    @classmethod
    def make_cluster(cls):
        cluster = small_cluster("corrected", SWEEP_AGE="10s")
        cls.offset = cluster.directory / "offset"
        cls.offset.write_bytes(bytes(8))
        for node in cluster.nodes:
            node.environment.update(
                LD_PRELOAD=str(clock_library(cluster.directory)), CLOCK_AHEAD_FILE=str(cls.offset)
            )
        return cluster

    def set_clocks(self, minutes):
        with self.offset.open("r+b") as file:
            file.write(struct.pack("q", minutes * 60 * 10**9))

    def sweep_fence(self):
        """In seconds since 1970. The status shows it only once the clocks are behind it."""
        wait_for_checksums(self.cluster)
        with connect(self.cluster.node("c1").data / "catalogue/range-1.sqlite", "ro") as database:
            return database.execute("SELECT total(value) FROM registers WHERE slot = 17").fetchone()[0]

    def test_ledger_and_fence(self):
        """a lock bucket takes writes after clocks are set back behind the ledger and the fence"""
        s3 = self.cluster.s3()
        s3.create_bucket(Bucket="vault", ObjectLockEnabledForBucket=True)
        self.set_clocks(3)
        self.assertEqual(put(s3, "vault"), "ok")
        self.set_clocks(14)
        # Two blocks of the ledger, which then forgets the first write.
        for _ in range(520):
            s3.delete_object(Bucket="vault", Key="other")
        wait_until("a sweep while the clocks are ahead", lambda: self.sweep_fence() > time.time())
        self.set_clocks(-14)
        self.assertEqual(put(s3, "vault"), "ok")
        self.wait_for_status(r"sweep fence \d+ min in the future", 0)
        self.assertEqual(put(s3, "vault", body=CHUNKED), "ok")
        self.assertEqual(s3.get_object(Bucket="vault", Key="key")["Body"].read(), CHUNKED)


class HungTarget(RefusalCase):
    @classmethod
    def make_cluster(cls):
        cluster = small_cluster("hung-target")
        cls.target = cluster.directory / "target"
        cls.target.mkdir()
        (cls.target / "hung").touch()
        cluster.node("g1").environment.update(
            LD_PRELOAD=preload(cluster, "hung_directory"),
            BACKUP_TARGET=str(cls.target),
            BACKUP_INTERVAL="2s",
        )
        return cluster

    def test_cancel_and_timeout(self):
        """a backup to a hung directory is cancelled or times out, and others go on"""
        running = wait_until("a backup", self.backups)[0]["id"]
        self.assertIn(running, self.command("backup", "cancel"))
        self.assertIn("is not in progress", self.cluster.dstnode("backup", "cancel", running).stderr)
        self.command("backup", "create", "--to", self.cluster.directory / "other")
        self.wait_for_status("has not responded to an earlier operation", 2)
        gateway = self.cluster.node("g1")
        gateway.wait_for_log("the backup was cancelled")
        (self.target / "hung").unlink()
        self.wait_for_status("all is well", 0)
        (self.target / "hung").touch()
        self.wait_for_status("its file system has not responded", 2)
        self.assertEqual(gateway.terminate(), 0)
