"""Versions and locks under fsck, a restore and a wrong gateway clock."""

import datetime
import json
import shutil
import unittest
import urllib.error
import urllib.request

from botocore.exceptions import ClientError

from cluster import Cluster, clock_ahead, wait_until
from content import content
from test_fsck import FsckCase, forget
from test_recovery import offline


def from_now(seconds):
    return datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=seconds)


class VersionRecovery(FsckCase):
    @classmethod
    def make_cluster(cls):
        return Cluster(
            "version-recovery", coordinators=1, storage=3, gateways=1, GARBAGE_GRACE="1s",
            METADATA_RANGES=1,
        )

    def setUp(self):
        self.s3 = self.cluster.s3(attempts=10)

    def put(self, bucket, key, text, **options):
        """The arguments that name the new version."""
        where = {"Bucket": bucket, "Key": key}
        answer = self.s3.put_object(**where, Body=content(text, 9000), **options)
        return {**where, "VersionId": answer.get("VersionId", "null")}

    def assert_holds(self, version, text):
        self.assertEqual(self.s3.get_object(**version)["Body"].read(), content(text, 9000))

    def versions(self, bucket):
        listed = self.s3.list_object_versions(Bucket=bucket)
        return listed["Versions"], listed["DeleteMarkers"]

    def test_fsck_names_the_damaged_version(self):
        """a noncurrent version is repaired or reported, and its record ends only with it"""
        bucket = self.bucket()
        self.put(bucket, "key", "null")
        self.s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
        repaired, lost = self.put(bucket, "key", "repaired"), self.put(bucket, "key", "lost")
        self.s3.delete_object(Bucket=bucket, Key="key")
        listed = json.loads(self.cluster.dstnode("bucket", "quota", bucket, "--json").stdout)
        self.assertEqual(
            [listed[name] for name in ("objects", "noncurrentVersions", "noncurrentBytes", "deleteMarkers")],
            [0, 3, 27_000, 1],
        )
        audit = self.stop_storage()
        self.assertEqual(list(audit.unowned()), [])
        for version, names in ((repaired, ["s1"]), (lost, ["s1", "s2", "s3"])):
            (chunk,) = audit.objects()[f"key?versionId={version['VersionId']}"]
            for name in names:
                forget(self.cluster.node(name), audit.held[name][chunk])
        self.start_storage()
        result = self.fsck("--deep", code=2)
        self.assertEqual(result["repairedCopies"], 1)
        self.assertEqual([found["versionId"] for found in result["damagedObjects"]], [lost["VersionId"]])
        self.put(bucket, "key", "newer")
        self.assertIn(f"version {lost['VersionId']}", self.cluster.dstnode("fsck", "--damaged").stdout)
        self.s3.delete_object(**lost)
        self.assertEqual(self.cluster.dstnode("fsck", "--damaged").returncode, 0)
        self.assert_holds(repaired, "repaired")

    def test_restore_keeps_versions_and_locks(self):
        """a backup has every version, lock and tag, and version ids do not repeat after it"""
        cluster, s3, bucket = self.cluster, self.s3, "restored"
        s3.create_bucket(Bucket=bucket, ObjectLockEnabledForBucket=True)
        locked = self.put(
            bucket, "kept", "locked", ObjectLockMode="COMPLIANCE",
            ObjectLockRetainUntilDate=from_now(3600), Tagging="a=b",
        )
        pinned = self.put(bucket, "kept", "pinned")
        s3.delete_object(Bucket=bucket, Key="kept")
        before, backups = self.versions(bucket), str(cluster.directory / "backups")
        created = cluster.dstnode("backup", "create", "--to", backups)
        self.assertEqual(created.returncode, 0, created.stderr)
        later = self.put(bucket, "kept", "later")
        s3.delete_object(**pinned)
        coordinator = cluster.node("c1")
        coordinator.kill()
        shutil.rmtree(coordinator.data)
        restored = offline(coordinator, "restore", "--from", backups, "--yes")
        self.assertEqual(restored.returncode, 0, restored.stderr)
        cluster.start()
        wait_until("the cluster is on hold", lambda: cluster.status().get("hold"))
        cluster.wait_ready()
        self.assertEqual(self.versions(bucket), before)
        self.assert_holds(locked, "locked")
        self.assert_holds(pinned, "pinned")
        self.assertEqual(s3.get_object_tagging(**locked)["TagSet"], [{"Key": "a", "Value": "b"}])
        with self.assertRaisesRegex(ClientError, "AccessDenied"):
            s3.delete_object(**locked, BypassGovernanceRetention=True)
        self.assertNotEqual(self.put(bucket, "kept", "again"), later)
        # Only the later version is lost: noncurrent ones count as referenced.
        salvage = json.loads(cluster.dstnode("salvage", "--dry-run", "--json").stdout)
        self.assertEqual([entry["key"] for entry in salvage["objects"]], ["kept"])
        self.assertEqual(cluster.dstnode("hold", "release").returncode, 0)

    # Last by name: its stopped gateway stays in the status.
    def test_wrong_gateway_clock_ends_no_retention(self):
        """slightly ahead, the leader's clock keeps the lock; far ahead, the command is refused"""
        self.s3.create_bucket(Bucket="clock", ObjectLockEnabledForBucket=True)
        ahead = self.cluster.add("gateway", "g2")
        self.addCleanup(self.cluster.nodes.remove, ahead)
        self.addCleanup(ahead.kill)
        for seconds, status, reason in ((800, 403, "AccessDenied"), (3000, 503, "clock")):
            ahead.environment.update(clock_ahead(self.cluster.directory, seconds))
            self.cluster.wait_ready([ahead.start()])
            locked = self.put(
                "clock", "locked", "locked", ObjectLockMode="COMPLIANCE",
                ObjectLockRetainUntilDate=from_now(600),
            )
            # Unlike a signed header, a presigned URL is accepted long after it was signed.
            url = self.cluster.s3(1, signature_version="s3v4").generate_presigned_url(
                "delete_object", locked, 7200
            )
            with self.assertRaises(urllib.error.HTTPError) as caught:
                urllib.request.urlopen(urllib.request.Request(url, method="DELETE"), timeout=60)
            self.assertEqual(caught.exception.code, status)
            self.assertRegex(caught.exception.read().decode(), reason)
            self.assert_holds(locked, "locked")
            ahead.terminate()


if __name__ == "__main__":
    unittest.main()
