"""A whole migration from a live MinIO, during which a gateway and MinIO are each killed."""

import random
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

import minio_sample as sample
from bucket_record import record, version_listing
from cluster import Cluster, plain_environment, s3_client, wait_until
from content import KIB, MIB, content
from migration_case import MigrationCase
from source_stores import SourceProxy

LIVE = ("live-plain", "live-versioned")
COMPARED = ("plain", "history", "locked", "restic", *LIVE)
LARGE_DOWNLOAD = "GET /plain/parts/uneven(?!.*(attributes|tagging|acl))"


class Writer:
    """Writes, tags and deletes in the LIVE buckets. Holding `lock` suspends it."""

    def __init__(self, s3):
        self.s3, self.random, self.count = s3, random.Random(1), 0
        self.lock, self.stopped = threading.Lock(), threading.Event()
        self.task = ThreadPoolExecutor(1).submit(self.run)

    def run(self):
        while not self.stopped.wait(0.05):
            with self.lock:
                self.step(self.random.choice(LIVE), f"key-{self.random.randrange(8)}")
                self.count += 1

    def step(self, bucket, key):
        where, versions = {"Bucket": bucket, "Key": key}, version_listing(self.s3, bucket, Prefix=key)
        version = self.random.choice(versions) if versions else None
        action = "remove" if len(versions) > 5 else self.random.choice(["put", "put", "delete", "remove", "tag"])
        if action == "put" or not version:
            self.s3.put_object(**where, Body=content(str(self.count), self.random.randrange(1, 20 * KIB)))
        elif action == "delete":
            self.s3.delete_object(**where)
        elif action == "tag" and version["Kind"] == "Version":
            tags = {"TagSet": [{"Key": "step", "Value": str(self.count)}]}
            self.s3.put_object_tagging(**where, VersionId=version["VersionId"], Tagging=tags)
        else:
            self.s3.delete_object(**where, VersionId=version["VersionId"])

    def stop(self):
        self.stopped.set()
        self.task.result()


class Acceptance(MigrationCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("acceptance", coordinators=1, storage=1, REPLICATION_FACTOR=1, LIFECYCLE_DAY="1s")

    def test_a_live_minio_with_crashes(self):
        self.proxy = SourceProxy(self.source.url)
        self.addCleanup(self.proxy.close)
        self.fill_source()
        writer = Writer(self.source.client())
        self.addCleanup(writer.stop)
        self.copy_with_crashes(writer)
        self.check_that_lifecycle_waits()
        self.migrate("pause")
        writer.stop()
        self.change_what_is_copied()
        self.migrate("finish")
        self.migrate("verify", "--deep", "--from", self.proxy.url, *(f"--bucket={name}" for name in COMPARED))

        # With the source stopped, every response comes from the copy.
        self.expected = {bucket: record(self.old, bucket) for bucket in COMPARED}
        settings = self.settings(self.old)
        self.source.kill()
        for bucket in COMPARED:
            with self.subTest(bucket):
                self.assert_same(bucket, self.expected[bucket])
        self.assertEqual(self.settings(self.new), settings)
        for check in (self.check_switched, self.check_credentials, self.check_locks, self.check_version_ids):
            with self.subTest(check.__name__):
                check()
        wait_until("the imported rule has run", lambda: self.keys("expiring") == ["keep"])
        self.assertEqual(self.proxy.methods, {"GET", "HEAD"})
        for node in self.cluster.nodes:
            for secret in (self.source.secret_key, sample.USER[1], sample.SERVICE_ACCOUNT[1]):
                self.assertNotIn(secret, node.log.read_text())

    def fill_source(self):
        sample.fill_plain(self.old, "plain")
        sample.fill_history(self.old, "history")
        sample.fill_locked(self.old, "locked")
        sample.fill_expiring(self.old, "expiring")
        for name in (*LIVE, "restic", "switched"):
            self.source_bucket(name, versioned=name == "live-versioned")
        for key in ("deleted", "kept", "replaced"):
            self.old.put_object(Bucket="switched", Key=key, Body=b"old")
        sample.add_users(self.source, "restic")
        self.source.mc("admin", "cluster", "iam", "export", "source")
        self.migrate("import-iam", self.source.directory / "source-iam-info.zip")

    def back_up(self):
        self.restic(self.source.url, "init")
        self.restic(self.source.url, "backup", "--stdin", stdin=content("backup", 3 * MIB))

    def copy_with_crashes(self, writer):
        """Each crash comes while the proxy holds back the rest of a multipart object."""
        stall = self.proxy.stall(LARGE_DOWNLOAD, after=2 * MIB)
        self.start("--interval", "1s", url=self.proxy.url)
        wait_until("the large object is being copied", lambda: stall.hits)
        self.new.put_object(Bucket="switched", Key="replaced", Body=b"new")
        self.new.put_object(Bucket="switched", Key="added", Body=b"new")
        self.new.delete_object(Bucket="switched", Key="deleted")

        runner = self.cluster.node(self.status()["gateway"])
        runner.kill()
        stall.end()
        stall = self.proxy.stall(LARGE_DOWNLOAD, after=2 * MIB)
        self.back_up()
        other = 1 - self.cluster.of("gateway").index(runner)
        self.wait_for_status("a takeover", lambda status: status.get("gateway") not in (None, runner.name), other)
        wait_until("the other gateway copies the large object", lambda: stall.hits)
        self.cluster.start()

        with writer.lock:
            self.source.kill()
            self.proxy.disconnect()
            stall.end()
            self.wait_for_status("the outage is reported", lambda status: status.get("waitingReason"))
            with self.refused("503"):
                self.cluster.s3(attempts=1).head_object(Bucket="plain", Key="parts/uneven")
            self.source.start()
        self.wait_for_status("a pass without failures", lambda status: status.get("completeAsOfMilliseconds"))

    def check_that_lifecycle_waits(self):
        """A younger object expires by the same rule in a bucket that is not being migrated."""
        sample.fill_expiring(self.new, "control")
        wait_until("the rule has run in the other bucket", lambda: self.keys("control") == ["keep"])
        outage = self.proxy.fail("/expiring/logs")
        self.assertEqual(self.read("expiring", "logs/old"), b"data")
        outage.end()

    def change_what_is_copied(self):
        """Only the last pass can find these changes."""
        middle = version_listing(self.old, "history", Prefix="many")[5]["VersionId"]
        self.old.delete_object(Bucket="history", Key="many", VersionId=middle)
        self.old.delete_object(Bucket="plain", Key="folder0")
        self.old.put_object(Bucket="plain", Key="a b", Body=b"A B")
        self.old.put_object_tagging(Bucket="plain", Key="a+b", Tagging={"TagSet": [{"Key": "late", "Value": "1"}]})
        self.old.put_object_legal_hold(Bucket="locked", Key="held-later", LegalHold={"Status": "ON"})
        for key in ("deleted", "replaced"):
            self.old.put_object(Bucket="switched", Key=key, Body=b"later, at the source")

    def check_switched(self):
        found = {key: self.read("switched", key) for key in self.keys("switched")}
        self.assertEqual(found, {"added": b"new", "kept": b"old", "replaced": b"new"})

    def check_credentials(self):
        output = self.restic(self.cluster.endpoint, "check", "--read-data")
        self.assertIn("1 / 1 snapshots", output)
        self.assertIn("no errors were found", output)
        reader, backup = (s3_client(self.cluster.endpoint, *key) for key in (sample.USER, sample.SERVICE_ACCOUNT))
        self.assertEqual(reader.get_object(Bucket="plain", Key="a+b")["Body"].read(), b"a+b")
        with self.refused("AccessDenied"):
            reader.put_object(Bucket="plain", Key="a+b", Body=b"x")
        # MinIO's `readonly` does not allow listing, unlike ours.
        with self.refused("AccessDenied"):
            reader.list_objects_v2(Bucket="plain")
        with self.refused("AccessDenied"):
            backup.get_object(Bucket="plain", Key="a+b")

    def check_locks(self):
        def delete(key, bypass):
            self.new.delete_object(**self.old_versions("locked", key)[-1], BypassGovernanceRetention=bypass)

        for key in ("compliance", "by-default", "held", "held-later", "governance"):
            with self.subTest(key), self.refused("AccessDenied"):
                delete(key, bypass=key != "governance")
        delete("governance", bypass=True)
        delete("free", bypass=False)
        self.assertEqual(self.keys("locked"), ["by-default", "held", "held-later"])

    def check_version_ids(self):
        s3, listing = self.new, version_listing(self.new, "history")
        self.assertEqual(version_listing(s3, "history", MaxKeys=1), listing)
        many = self.old_versions("history", "many")
        ids = [version["VersionId"] for version in many]
        page = s3.list_object_versions(Bucket="history", Prefix="many", KeyMarker="many", VersionIdMarker=ids[3])
        self.assertEqual([version["VersionId"] for version in page["Versions"]], ids[4:])

        tags = [{"Key": "seen", "Value": "yes"}]
        s3.put_object_tagging(**many[3], Tagging={"TagSet": tags})
        self.assertEqual(s3.get_object_tagging(**many[3])["TagSet"], tags)
        s3.delete_object(**many[0])
        self.assertEqual(s3.head_object(Bucket="history", Key="many")["VersionId"], ids[1])
        s3.delete_objects(Bucket="history", Delete={"Objects": [{"Key": "many", "VersionId": ids[-1]}]})

        sample.set_versioning(s3, "history", "Enabled")
        copy = s3.copy_object(Bucket="history", Key="many", CopySource=many[3])
        self.assertEqual(copy["CopySourceVersionId"], ids[3])
        self.assertEqual(self.read("history", "many"), s3.get_object(**many[3])["Body"].read())
        found = [entry["VersionId"] for entry in version_listing(s3, "history", Prefix="many")]
        self.assertEqual(found, [copy["VersionId"], *ids[1:-1]])

        marker, hidden = self.old_versions("history", "deleted")
        self.assertTrue(s3.delete_object(**marker)["DeleteMarker"])
        self.assertEqual(s3.head_object(Bucket="history", Key="deleted")["VersionId"], hidden["VersionId"])

    def old_versions(self, bucket, key):
        entries = [entry for entry in self.expected[bucket] if entry["Key"] == key]
        return [{"Bucket": bucket, "Key": key, "VersionId": entry["VersionId"]} for entry in entries]

    def settings(self, s3):
        return [
            {bucket: s3.get_bucket_versioning(Bucket=bucket).get("Status") for bucket in COMPARED},
            s3.get_object_lock_configuration(Bucket="locked")["ObjectLockConfiguration"],
            s3.get_bucket_lifecycle_configuration(Bucket="expiring")["Rules"],
            s3.get_bucket_tagging(Bucket="plain")["TagSet"],
        ]

    def keys(self, bucket):
        return [entry["Key"] for entry in self.new.list_objects_v2(Bucket=bucket).get("Contents", [])]

    def read(self, bucket, key):
        return self.new.get_object(Bucket=bucket, Key=key)["Body"].read()

    def restic(self, url, *arguments, stdin=b""):
        key = dict(zip(("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"), sample.SERVICE_ACCOUNT))
        done = subprocess.run(
            ["restic", "--no-cache", "--repo", f"s3:{url}/restic", *arguments], input=stdin,
            env={**plain_environment(), **key, "RESTIC_PASSWORD": "repository", "AWS_EC2_METADATA_DISABLED": "true"},
            capture_output=True, timeout=300, check=False,
        )
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.decode()
