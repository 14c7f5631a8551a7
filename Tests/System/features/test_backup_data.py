"""Complete backups: `dstnode backup create --with-data` and BACKUP_WITH_DATA, with real processes."""

import json
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from chunk_counts import wait_for_chunks
from cluster import DSTNODE, wait_until
from content import content
from disk_case import SIZE, chunk_offsets, corrupt
from erasure_case import CUSTOMER_KEY
from fragments import wait_for_coded_writes
from key_rotation import rotate_encryption_key
from test_backup import MIB, BackupCase, small_cluster, target_settings


def packs(target):
    return set(target.glob("data/*/*/*/*.pack"))


class DataCase(BackupCase):
    def put(self, bucket, key, size=SIZE, **options):
        self.cluster.s3().put_object(Bucket=bucket, Key=key, Body=content(key, size), **options)

    def copied(self, target, **options):
        return self.create(target, "--with-data", **options)["data"]["copiedBytes"]

    def verify(self, target, *arguments, code=0):
        return self.backup("verify", target, *arguments, code=code, offline=True, settings=self.key)

    def problems(self):
        return "".join(self.cluster.status()["backup"]["problems"])


class CompleteBackupTests(DataCase):
    @classmethod
    def make_cluster(cls):
        return small_cluster("backup-data", METADATA_RANGES=2, SSE_C_ALLOW_HTTP="true")

    @pytest.mark.core("prune")
    def test_backups_share_their_data_and_report_what_they_lack(self):
        target, bucket, s3 = self.directory(), self.bucket(), self.cluster.s3()
        self.assertEqual(self.copied(target), 0)
        self.check_lost_chunk(target, bucket)
        s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
        for size in (100, SIZE, 9 * MIB):
            self.put(bucket, "versions", size)
        self.put(bucket, "customer", **CUSTOMER_KEY)
        upload = s3.create_multipart_upload(Bucket=bucket, Key="open")["UploadId"]
        s3.upload_part(Bucket=bucket, Key="open", UploadId=upload, PartNumber=1, Body=bytes(SIZE))
        total = 3 * SIZE + 9 * MIB
        self.assertEqual(self.copied(target), total)
        before = packs(target)
        self.assertEqual(self.copied(target), 0)
        self.assertEqual(packs(target), before)
        self.assertIn("MiB of data", self.verify(target))
        self.assertEqual(self.stored(target)[-1]["dataBytes"], total)
        self.assertEqual({record["pin"] for record in self.records()}, {"none"})
        self.assertIn("it has all data", self.cluster.status()["backup"]["summary"])
        self.assertEqual(self.problems(), "")
        self.assertIsNotNone(self.metric("dst_backup_data_age_seconds"))

        with max(before, key=lambda path: path.stat().st_size).open("r+b") as file:
            file.write(bytes(50))
        self.assertIn("lacks 1 of its 5 chunks", self.verify(target, code=1))
        self.assertEqual(self.copied(target), total)
        *older, last = [entry["id"] for entry in self.stored(target)]
        for backup in older:
            self.backup("delete", backup)
        self.assertFalse(packs(target) & before)
        self.verify(target / last)
        self.backup("delete", last)
        self.assertEqual([path for path in target.rglob("*") if path.is_file()], [])

    def check_lost_chunk(self, target, bucket):
        node, other = self.cluster.node("s1"), target.with_name("other")
        self.put(bucket, "lost")
        self.assertEqual(self.copied(target), SIZE)
        corrupt(node, *chunk_offsets(node))
        self.assertEqual(self.copied(target), 0)
        self.assertIn("omits chunks", self.backup("create", "--to", other, "--with-data", code=1))
        self.assertEqual(self.stored(other)[0]["omittedChunks"], 1)
        self.assertIn("could not read 1", self.verify(other, code=1))
        self.assertIn("omits chunks", self.problems())
        self.cluster.s3().delete_object(Bucket=bucket, Key="lost")

    @pytest.mark.core("prune")
    def test_prune_deletes_only_the_packs_that_no_backup_needs(self):
        target, bucket = self.directory(), self.bucket()
        self.put(bucket, "kept")
        older = self.create(target, "--with-data")["id"]
        kept = packs(target)
        self.put(bucket, "freed")
        newer = self.create(target, "--with-data")["id"]
        both = packs(target)
        self.assertGreater(both, kept)
        self.backup("prune", target)
        self.assertEqual(packs(target), both)
        shutil.rmtree(target / newer)
        self.backup("prune", target)
        self.assertEqual(packs(target), kept)
        self.verify(target / older)

    def test_a_bad_rate_is_refused(self):
        for rate in ("fast", "1KiB"):
            self.assertIn("--rate must be", self.backup("create", "--to", self.directory(), "--rate", rate, code=64))


@pytest.mark.core("prune")
class ScheduledDataTests(DataCase):
    @classmethod
    def make_cluster(cls):
        cluster = small_cluster("backup-data-schedule", METADATA_RANGES=1)
        cls.target = cluster.directory / "backups"
        cluster.node("g1").environment.update(
            BACKUP_TARGET=str(cls.target), BACKUP_INTERVAL="1s", BACKUP_KEEP="1", BACKUP_WITH_DATA="true"
        )
        return cluster

    def test_the_schedule_frees_only_what_no_backup_needs(self):
        bucket, s3 = self.bucket(), self.cluster.s3()
        self.put(bucket, "kept")
        manual = json.loads(wait_until("the lease is free", lambda: self.backup("start", "--json")))["id"]
        wait_until("the manual backup", (self.target / manual / "manifest").exists)
        kept = packs(self.target)
        self.put(bucket, "freed")
        wait_until("a new pack", lambda: packs(self.target) > kept)
        for key in ("kept", "freed"):
            s3.delete_object(Bucket=bucket, Key=key)
        wait_until("it is pruned", lambda: packs(self.target) == kept)
        self.assertEqual(json.loads(self.verify(self.target, "--id", manual, "--json"))["dataBytes"], SIZE)


class ManyChunksTests(DataCase):
    @classmethod
    def make_cluster(cls):
        return small_cluster("backup-data-many", coordinators=3, METADATA_RANGES=1)

    def test_small_chunks_share_packs_which_outlast_a_key_rotation(self):
        target, bucket, s3 = self.directory(), self.bucket(), self.cluster.s3()
        with ThreadPoolExecutor(16) as pool:
            list(pool.map(lambda key: s3.put_object(Bucket=bucket, Key=str(key), Body=bytes(9000)), range(2500)))
        self.assertEqual(self.copied(target), 2500 * 9000)
        self.assertEqual(len(packs(target)), 3)
        self.assertEqual(list(self.cluster.directory.rglob("backup-chunks*")), [])
        rotate_encryption_key(self.cluster)
        self.put(bucket, "new")
        self.assertEqual(self.copied(target), SIZE)
        self.verify(target)


@pytest.mark.core("backup-cancel")
class InterruptedBackupTests(DataCase):
    @classmethod
    def make_cluster(cls):
        return small_cluster(
            "backup-data-faults", storage=3, REPLICATION_FACTOR=2, METADATA_RANGES=1, ERASURE_CODING="2+1"
        )

    def begin(self, target):
        writer = subprocess.Popen(
            [DSTNODE, "backup", "create", "--to", target, "--with-data", "--rate", "6MiB", "--json"],
            env=self.cluster.client_environment(), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
        )
        self.addCleanup(writer.communicate)
        self.addCleanup(writer.kill)
        return writer

    def test_kills_of_the_writer_the_gateway_and_a_storage_node(self):
        target, bucket, cluster = self.directory(), self.bucket(), self.cluster
        wait_for_coded_writes(cluster, bucket)
        self.put(bucket, "large", 72 * MIB)
        self.check_s3_target_without_a_node()
        writer = self.begin(target)
        wait_until("the smaller pack is finished", lambda: list(target.rglob("*.index")))
        writer.kill()
        (killed,) = target.glob("*/claim")
        self.assertIn("no readable manifest", self.backup("prune", target, code=1))
        self.backup("cancel")

        writer = self.begin(target)
        wait_until("the catalogue is copied", lambda: set(target.glob("*/claim")) - {killed})
        cluster.s3().delete_object(Bucket=bucket, Key="large")
        cluster.node("g1").kill()
        cluster.wait_ready([cluster.node("g1").start()])
        output, errors = writer.communicate(timeout=180)
        self.assertEqual(writer.returncode, 0, errors)
        data = json.loads(output)["data"]
        self.assertEqual([data["bytes"], data["copiedBytes"]], [72 * MIB, 64 * MIB])
        self.assertFalse(killed.parent.exists())
        self.assertEqual(len(packs(target)), 2)
        wait_for_chunks(cluster, 0)
        self.verify(target)

    def check_s3_target_without_a_node(self):
        other, node = small_cluster("backup-data-target"), self.cluster.node("s1")
        self.addCleanup(other.close)
        other.start().s3().create_bucket(Bucket="vault")
        settings = target_settings(other.endpoint, other.access_key, other.secret_key)
        node.kill()
        created = self.create("s3://vault", "--with-data", settings=settings)
        self.assertIn("72 MiB of data", self.backup("verify", "s3://vault", settings={**settings, **self.key}))
        self.backup("delete", created["id"], settings=settings)
        self.assertEqual(other.s3().list_objects_v2(Bucket="vault")["KeyCount"], 0)
        self.cluster.wait_ready([node.start()])
