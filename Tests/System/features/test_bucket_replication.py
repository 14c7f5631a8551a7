"""Bucket replication to a real MinIO, with its extensions and as a plain S3 store."""

import json
import os
import re
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone
from pathlib import Path

import pytest
from botocore.exceptions import ClientError

import targets
from bucket_record import differences, record, version_listing
from cluster import s3_client, wait_until
from content import MIB
from migration_case import put_parts
from replication_case import OFF, ON, ReplicationCase, configure, rule, versioned
from source_stores import MinIO, SeaweedFS, SourceProxy
from vault_server import VaultServer, needs_vault

GUIDE = Path(__file__).parents[3] / "docs/objects/replication.md"
TAGS = {"TagSet": [{"Key": "stage", "Value": "a b+c"}]}


def governance(days):
    return {"Mode": "GOVERNANCE", "RetainUntilDate": datetime.now(timezone.utc).replace(microsecond=0) + timedelta(days)}


def keys(s3, bucket):
    return [entry["Key"] for entry in version_listing(s3, bucket)]


class Basics(ReplicationCase):
    def test_configuration(self):
        self.s3.create_bucket(Bucket=self.name)
        self.remote.create_bucket(Bucket="copy")
        self.assert_refused("InvalidRequest", "Versioning must be", rule("minio", "copy"))
        self.s3.put_bucket_versioning(Bucket=self.name, VersioningConfiguration=ON)
        self.assert_refused("InvalidArgument", "No target", rule("other", "copy"))
        self.assert_refused("InvalidRequest", "NoSuchBucket", rule("minio", "absent"))
        self.assert_refused("InvalidRequest", "versioning enabled", rule("minio", "copy"))
        self.remote.put_bucket_versioning(Bucket="copy", VersioningConfiguration=ON)
        self.add_target("narrow", buckets="one,team-*")
        self.assert_refused("InvalidRequest", "does not allow copy", rule("narrow", "copy"))
        self.add_target("here", url=self.cluster.endpoint, key=(self.cluster.access_key, self.cluster.secret_key))
        self.assert_refused("InvalidRequest", "itself", rule("here", self.name))
        with self.assertRaisesRegex(AssertionError, "does not accept the credentials"):
            self.add_target("wrong", key=(self.store.access_key, "wrong-secret"))

        role = "arn:aws:iam::000000000000:role/minio"
        sent = rule("", "", ID="<all>", Priority=3, Destination={"Bucket": "arn:aws:s3:::copy"})
        configure(self.s3, self.name, sent, role=role)
        found = self.s3.get_bucket_replication(Bucket=self.name)["ReplicationConfiguration"]
        self.assertEqual(found, {"Role": role, "Rules": [sent]})
        with self.assertRaisesRegex(ClientError, "InvalidBucketState"):
            self.s3.put_bucket_versioning(Bucket=self.name, VersioningConfiguration={"Status": "Suspended"})
        self.s3.delete_bucket_replication(Bucket=self.name)
        with self.assertRaisesRegex(ClientError, "ReplicationConfigurationNotFoundError"):
            self.s3.get_bucket_replication(Bucket=self.name)
        self.assertIsNone(self.status(self.put("after")))

        self.name = versioned(self.s3, "locked", lock=True)
        self.assert_refused("InvalidRequest", "object lock", rule("minio", "copy"))
        self.command("account", "create", "tenant")
        key = json.loads(self.command("key", "create", "--account", "tenant", "--json"))
        tenant = s3_client(self.cluster.endpoint, key["id"], key["secret"])
        self.name = versioned(tenant, "tenant")
        self.assert_refused("InvalidArgument", "No target", rule("minio", "copy"), s3=tenant)

    def test_versions_tags_and_locks(self):
        self.create(lock=True)
        self.put("existing")
        self.replicate(deletes=True)
        self.put("empty", b"")
        self.s3.delete_object(Bucket=self.name, Key="never-written")
        odd = self.put("a b+c/ü%2F?&=#", ContentType="text/plain", CacheControl="no-cache", Metadata={"a": "b  c"})
        first, second = self.put("key", os.urandom(MIB + 1), Tagging="a=b"), self.put("key")
        held = self.put(
            "held", ObjectLockLegalHoldStatus="ON", **{"ObjectLock" + name: value for name, value in governance(2).items()}
        )
        put_parts(self.s3, self.name, "parts", [os.urandom(5 * MIB + 1), b"end"], Tagging="c=d")
        markers = [self.s3.delete_object(Bucket=self.name, Key="key")["VersionId"] for _ in range(2)]
        self.assert_equal()
        self.assertEqual(self.status(first), "COMPLETED")
        listed = version_listing(self.remote, self.copies["minio"])
        listed = [entry | {"VersionId": entry["VersionId"].replace("-", "")} for entry in listed]
        self.assertEqual(differences(version_listing(self.s3, self.name), listed, ignore=["LastModified"]), [])
        heads = [s3.head_object(Bucket=bucket, Key="existing", ChecksumMode="ENABLED")
                 for s3, bucket in ((self.s3, self.name), (self.remote, self.copies["minio"]))]
        self.assertEqual(*((head["LastModified"], head["ChecksumCRC32"]) for head in heads))

        self.s3.delete_object_tagging(**first)
        self.s3.put_object_tagging(**odd, Tagging=TAGS)
        self.s3.put_object_retention(**odd, Retention=governance(3))
        self.s3.put_object_legal_hold(**held, LegalHold={"Status": "OFF"})
        self.s3.put_object_retention(**held, Retention=governance(1), BypassGovernanceRetention=True)
        self.s3.delete_object(**second)
        self.s3.delete_object(Bucket=self.name, Key="key", VersionId=markers[1])
        self.assert_equal()

        self.s3.put_object_retention(**held, Retention={}, BypassGovernanceRetention=True)
        self.s3.delete_object(Bucket=self.name, Key="key", VersionId=markers[0])
        self.assert_equal()
        self.s3.delete_object(**odd, BypassGovernanceRetention=True)
        self.drain(failed=2)
        for copy in self.copies.values():
            self.assertIn(odd["Key"], keys(self.remote, copy))

    def test_mc_imports_and_exports_rules(self):
        self.create(["minio"])
        key = f"{self.cluster.access_key}:{self.cluster.secret_key}"
        self.store.environment["MC_HOST_here"] = self.cluster.endpoint.replace("://", f"://{key}@")
        sent = rule("minio", self.copies["minio"], ID="mc", Filter={"Prefix": "a"}, DeleteReplication=ON)
        self.store.mc("replicate", "import", f"here/{self.name}", stdin=json.dumps({"Rules": [sent]}))
        found = json.loads(self.store.mc("replicate", "export", f"here/{self.name}"))["Rules"][0]
        self.assertEqual((found["DeleteReplication"], found["Filter"]["Prefix"]), (ON, "a"))
        # mc copies the headers of a response, which now include the replication status.
        self.put("a")
        self.store.environment["MC_HOST_there"] = self.store.environment["MC_HOST_here"]
        for alias in ("here", "there"):
            self.store.mc("cp", "--preserve", f"here/{self.name}/a", f"{alias}/{self.name}/a-{alias}")
        self.assert_equal()

    def test_filters_and_defaults(self):
        self.create(["minio"])
        copy, old = self.copies["minio"], self.put("logs/old")
        common = {"ExistingObjectReplication": OFF, "DeleteMarkerReplication": OFF}
        configure(
            self.s3, self.name,
            rule("minio", copy, Priority=1, Filter={"Prefix": "logs/"}, ExistingObjectReplication=OFF),
            rule("minio", copy, Priority=2, Filter={"Prefix": "logs/kept"}, **common),
            rule("minio", copy, Priority=3, Filter={"And": {"Prefix": "t", "Tags": [{"Key": "a", "Value": "b"}]}}, **common),
            rule("minio", copy, Priority=4, **OFF),
        )
        tagged, other = self.put("tagged", Tagging="a=b&c=d"), self.put("tagged-not", Tagging="a=c")
        for key in ("logs/deleted", "logs/kept"):
            self.put(key)
            self.s3.delete_object(Bucket=self.name, Key=key)
        self.wait_status(tagged, "COMPLETED")
        self.s3.delete_object(**tagged)
        self.drain()
        self.assertEqual(keys(self.remote, copy), ["logs/deleted", "logs/deleted", "logs/kept", "tagged"])
        self.assertEqual((self.status(old), self.status(other)), (None, None))

    @pytest.mark.early
    def test_a_refused_object_does_not_stop_the_rest(self):
        self.create()
        self.replicate()
        refused, after = self.put("n" * 256), self.put("next")
        self.drain(failed=2)
        self.assertEqual((self.status(refused), self.status(after)), ("FAILED", "COMPLETED"))
        self.assertIn("XMinioInvalidObjectName", self.failures())
        stored = keys(self.s3, self.name)
        self.command("replication", "clear", self.name, "--yes")
        self.drain()
        self.assertNotIn("XMinioInvalidObjectName", self.failures())
        self.assertEqual(keys(self.s3, self.name), stored)

    def test_resync_sends_only_what_is_missing(self):
        self.s3.create_bucket(Bucket=self.name)
        self.put("kept", b"null version")
        self.s3.put_bucket_versioning(Bucket=self.name, VersioningConfiguration=ON)
        self.copies = {name: versioned(self.remote, f"{name}-resync") for name in self.TARGETS}
        for key in ("kept", "lost"):
            self.put(key)
            self.s3.delete_object(Bucket=self.name, Key=key)
            self.put(key)
        self.replicate()
        self.assert_equal()
        for copy in self.copies.values():
            for entry in version_listing(self.remote, copy, Prefix="lost"):
                self.remote.delete_object(Bucket=copy, Key="lost", VersionId=entry["VersionId"])
        self.command("replication", "resync", self.name)
        self.assert_equal()


class Faults(ReplicationCase):
    """A proxy in front of the store loses responses and refuses requests."""

    @classmethod
    def make_cluster(cls):
        return super().make_cluster(LIFECYCLE_DAY="1s")

    @classmethod
    def store_url(cls):
        cls.proxy = SourceProxy(cls.store.url)
        cls.addClassCleanup(cls.proxy.close)
        return cls.proxy.url

    def tearDown(self):
        self.proxy.clear()

    def reject(self, pattern, status=503, code="ServiceUnavailable", **options):
        return self.proxy.fail(pattern, status, code, headers={"Connection": "close"}, **options)

    def test_lost_responses_create_no_duplicates(self):
        self.create()
        self.replicate()
        patterns = ("PUT /{}/key", "DELETE /{}/key", "PUT /{}/parts.*partNumber=2", "POST /{}/parts.uploadId")
        faults = [self.proxy.cut(each.format(copy), times=1) for copy in self.copies.values() for each in patterns]
        self.put("key")
        self.s3.delete_object(Bucket=self.name, Key="key")
        put_parts(self.s3, self.name, "parts", [os.urandom(5 * MIB), b"end"])
        self.assert_equal()
        self.assertEqual({fault.hits for fault in faults}, {1})
        self.assertEqual(len(self.proxy.matching(f"{self.name}/parts.*partNumber=1")), 2)

    def test_a_hung_request_times_out(self):
        self.create()
        self.replicate()
        fault = self.proxy.stall(f"^PUT .*{self.name}/hung", times=2)
        self.put("hung", os.urandom(MIB))
        self.assert_equal()
        self.assertEqual(fault.hits, 2)

    def test_deletion_before_the_acknowledgement(self):
        self.create()
        self.replicate(deletes=True)
        self.put("marker")
        self.drain()
        self.proxy.stall("^(PUT|DELETE) ")
        version, marker = self.put("version"), self.s3.delete_object(Bucket=self.name, Key="marker")
        wait_until("both arrive", lambda: all(len(keys(self.remote, copy)) == 3 for copy in self.copies.values()))
        self.s3.delete_object(**version)
        self.s3.delete_object(Bucket=self.name, Key="marker", VersionId=marker["VersionId"])
        self.proxy.clear()
        self.assert_equal()

    def test_a_late_version_does_not_become_current(self):
        self.create()
        self.replicate(deletes=True)
        fault = self.reject("^POST .*uploadId", 400, "InvalidRequest")
        put_parts(self.s3, self.name, "key", [b"old"])
        new = self.put("key", b"new")
        self.drain(failed=2)
        fault.end()
        self.command("replication", "retry", self.name)
        self.s3.put_object_tagging(**new, Tagging=TAGS)
        self.drain()
        for copy in self.copies.values():
            current = self.remote.get_object(Bucket=copy, Key="key")
            self.assertEqual((current["Body"].read(), current["TagCount"]), (b"new", 1))
            self.assertNotIn("Uploads", self.remote.list_multipart_uploads(Bucket=copy, Prefix="key"))
        self.s3.delete_object(**new)
        self.assert_equal()

    def test_a_full_queue_falls_back_to_a_scan(self):
        self.add_target("small", "--queue-limit", "16KiB", protocol="s3")
        self.create(["small"])
        self.replicate()
        outage = self.reject(self.name)
        versions = [self.put(f"{number % 30}-{'k' * 200}", b"%d" % number) for number in range(120)]
        total = targets.delivery_status(self.cluster, "replication", self.name)["total"]
        self.assertEqual((total["scans"], total["failed"], self.status(versions[-1])), (1, 0, "PENDING"))
        self.assertLess(total["backlog"], 80)
        outage.end()
        self.assert_equal()

    def test_lifecycle_spares_what_is_pending(self):
        self.create()
        self.replicate(deletes=True, Filter={"Prefix": "sent"})
        outage = self.reject(self.name)
        for key in ("sent", "sent", "unsent", "unsent"):
            self.put(key)
        expiry = {**ON, "Filter": {}, "NoncurrentVersionExpiration": {"NoncurrentDays": 1}}
        self.s3.put_bucket_lifecycle_configuration(Bucket=self.name, LifecycleConfiguration={"Rules": [expiry]})
        wait_until("the other expires", lambda: keys(self.s3, self.name) == ["sent", "sent", "unsent"])
        outage.end()
        wait_until("it expires", lambda: keys(self.s3, self.name) == ["sent", "unsent"])
        self.drain()
        for copy in self.copies.values():
            self.assertEqual(keys(self.remote, copy), ["sent", "sent"])

    def test_small_objects_pass_under_a_bandwidth_limit(self):
        self.add_target("slow", "--bandwidth", "64KiB", url=self.store.url)
        self.create(["slow"])
        self.replicate()
        large = [self.put(f"large-{number}", bytes(8 * MIB)) for number in range(5)]
        self.wait_status(self.put("small", bytes(200_000)), "COMPLETED")
        self.assertEqual({self.status(version) for version in large}, {"PENDING"})
        self.command("target", "update", "slow", "--bandwidth", "100MiB")
        self.assert_equal()

    def test_concurrent_writes_keep_their_order(self):
        self.create()
        self.replicate()
        with ThreadPoolExecutor(16) as pool:
            list(pool.map(lambda number: self.put("key", bytes(number * 300)), range(64)))
        self.assert_equal()

    def test_the_documented_policy_is_enough(self):
        self.create(["least", "least-plain"], lock=True)
        policy = re.search(r'```json\n(\{\s*"Version".*?)```', GUIDE.read_text(), re.DOTALL)[1]
        (self.store.directory / "policy.json").write_text(policy.replace("photos-copy", "least-*"))
        key = ("replicator", "replicator-secret")
        self.store.mc("admin", "user", "add", MinIO.ALIAS, *key)
        self.store.mc("admin", "policy", "create", MinIO.ALIAS, "least", "policy.json")
        self.store.mc("admin", "policy", "attach", MinIO.ALIAS, "least", "--user", key[0])
        self.add_target("least", key=key)
        self.add_target("least-plain", key=key, protocol="s3")
        self.replicate()
        version = self.put("key", Tagging="a=b", ObjectLockLegalHoldStatus="ON")
        self.s3.delete_object(Bucket=self.name, Key="key")
        self.put("folder/", b"")
        self.drain()
        self.s3.put_object_tagging(**version, Tagging=TAGS)
        self.s3.put_object_retention(**version, Retention=governance(1))
        self.assert_equal()
        self.command("replication", "verify", self.name, "--deep")


class OtherStore(ReplicationCase):
    @classmethod
    def make_store(cls):
        return SeaweedFS()

    def test_seaweedfs(self):
        self.add_target("seaweed")
        self.create(["seaweed"])
        self.replicate(deletes=True)
        first, second = self.put("a b+c", os.urandom(MIB), ContentType="text/plain"), self.put("a b+c")
        put_parts(self.s3, self.name, "parts", [os.urandom(5 * MIB), b"end"])
        marker = self.s3.delete_object(Bucket=self.name, Key="parts")["VersionId"]
        self.drain()
        self.command("replication", "resync", self.name)
        self.drain()
        self.s3.put_object_tagging(**first, Tagging=TAGS)
        self.s3.delete_object(**second)
        self.s3.delete_object(Bucket=self.name, Key="parts", VersionId=marker)
        self.drain()
        sides = record(self.s3, self.name), record(self.remote, self.copies["seaweed"])
        self.assertEqual(*([(each["Key"], each["bytes"], each.get("tags")) for each in side] for side in sides))
        self.command("replication", "verify", self.name, "--deep")

    def test_keys_that_seaweedfs_merges(self):
        self.add_target("merging")
        self.create(["merging"])
        self.replicate()
        kept, refused = ["a", "a/b", "b/c"], ["/a", "b//c", "b\\c", "b/../a", "a.versions/x", ".uploads/x", "data/"]
        for key in kept + refused:
            self.put(key, key.encode())
        self.drain(failed=len(refused))
        self.assertEqual(sorted(keys(self.remote, self.copies["merging"])), kept)


@needs_vault
class Encrypted(ReplicationCase):
    @classmethod
    def make_store(cls):
        return MinIO(https=True, kms=True, MINIO_SITE_REGION="eu-north-7")

    @classmethod
    def make_cluster(cls):
        vault = VaultServer()
        cls.addClassCleanup(vault.close)
        vault.create_key("objects")
        return super().make_cluster(SSE_C_ALLOW_HTTP="true", **vault.settings("objects"))

    def test_kms_needs_a_key_at_the_destination(self):
        self.create()
        self.replicate()
        kms = {"ServerSideEncryption": "aws:kms", "SSEKMSKeyId": "objects"}
        self.put("one", os.urandom(100_000), **kms)
        put_parts(self.s3, self.name, "parts", [os.urandom(5 * MIB), b"end"], **kms)
        self.drain(failed=4)
        self.assertIn("ReplicaKmsKeyID", self.failures())
        rules = [rule(*pair, SourceSelectionCriteria={"SseKmsEncryptedObjects": ON}) for pair in self.copies.items()]
        for each in rules:
            each["Destination"]["EncryptionConfiguration"] = {"ReplicaKmsKeyID": MinIO.KMS_KEY}
        configure(self.s3, self.name, *rules)
        self.command("replication", "retry", self.name)
        self.drain()
        expected = [entry["bytes"] for entry in record(self.s3, self.name)]
        for copy in self.copies.values():
            self.assertEqual([entry["bytes"] for entry in record(self.remote, copy)], expected)
            for key in ("one", "parts"):
                self.assertIn(MinIO.KMS_KEY, self.remote.head_object(Bucket=copy, Key=key)["SSEKMSKeyId"])
        self.command("replication", "verify", self.name, "--deep")

    def test_a_customer_key_is_refused(self):
        self.create(["minio"])
        self.replicate()
        self.put("key", SSECustomerAlgorithm="AES256", SSECustomerKey="k" * 32)
        self.drain(failed=1)
        self.assertIn("SSE-C", self.failures())
        self.assertEqual(keys(self.remote, self.copies["minio"]), [])
