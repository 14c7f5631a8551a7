"""Replication in both directions between two clusters, set up as docs/recover/failover.md says."""

import datetime
import hashlib
import json
import os
import random
import re
import shutil
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from all_in_one import AllInOneCluster
from cluster import wait_until
from cluster_case import ClusterCase
from raw_s3 import RawS3
from replica_requests import send
from targets import add_target, run, wait_drained
from vault_server import VaultServer, needs_vault

GUIDE = (Path(__file__).parents[3] / "docs/recover/failover.md").read_text()
POLICY, RULES = re.findall(r"(?s)```json\n(.*?)```", GUIDE)
LATER = datetime.datetime(2200, 1, 1, tzinfo=datetime.timezone.utc)
# What the guide had before it replicated deletions, and clusters still store.
OLD_POLICY = re.sub(r'"s3:(DeleteObjectVersion|List\w+|GetObject\w*)"', '"s3:PutObject"', POLICY)
OLD_RULES = RULES.replace(":mirror:", ":replication:")


def raw(site):
    return RawS3(site.endpoint, site.access_key, site.secret_key)


def tagging(value):
    return {"Tagging": {"TagSet": [{"Key": "by", "Value": value}]}}


def contents(site, bucket, ignored=()):
    """The listing as it is sent, with versions and delete markers in one order, and each version."""
    s3 = site.s3()
    found = {"listing": raw(site).request("GET", f"/{bucket}?versions").body}
    for entry in s3.list_object_versions(Bucket=bucket).get("Versions", []):
        where = {"Bucket": bucket, "Key": entry["Key"], "VersionId": entry["VersionId"]}
        version = s3.get_object(**where, ChecksumMode="ENABLED")
        version["Body"] = hashlib.sha256(version["Body"].read()).hexdigest()
        for name in ("ResponseMetadata", "ReplicationStatus", *ignored):
            version.pop(name, None)
        if version.get("TagCount"):
            version["tags"] = s3.get_object_tagging(**where)["TagSet"]
        if "-" in entry["ETag"]:
            version["parts"] = s3.get_object_attributes(**where, ObjectAttributes=["ObjectParts"])["ObjectParts"]
        found[entry["Key"], entry["VersionId"]] = version
    return found


class SitesCase(ClusterCase):
    maxDiff = None

    @classmethod
    def make_cluster(cls):
        return AllInOneCluster("site")

    @classmethod
    def setUpClass(cls):
        cls.west = cls.make_cluster()
        cls.addClassCleanup(lambda: cls.west.close(keep=cls.failed))
        cls.west.nodes[0].start()
        super().setUpClass()
        cls.east = cls.cluster
        cls.sites = (cls.east, cls.west.start())

    def setUp(self):
        self.name = self.bucket()
        self.west.s3().create_bucket(Bucket=self.name)
        self.where = {"Bucket": self.name, "Key": "k"}

    def enable_lock(self, site):
        s3 = site.s3()
        s3.put_bucket_versioning(Bucket=self.name, VersioningConfiguration={"Status": "Enabled"})
        s3.put_object_lock_configuration(Bucket=self.name, ObjectLockConfiguration={"ObjectLockEnabled": "Enabled"})

    def peer_key(self, site, document=POLICY):
        file = site.directory / "peer.json"
        file.write_text(document.replace("photos", self.name))
        key = json.loads(run(site, "key", "create", "--policy", file, "--json").stdout)
        return {"access-key": key["id"], "secret-key": key["secret"]}

    def link(self, source, destination, document=POLICY, rules=RULES):
        """The target has the bucket's name."""
        add_target(source, self.name, "s3", destination.endpoint, secrets=self.peer_key(destination, document))
        self.put_rules(source, rules)

    def put_rules(self, site, rules=RULES, **changes):
        rules = json.loads(rules.replace("peer", self.name).replace("photos", self.name))
        rules["Rules"][0].update(changes)
        site.s3().put_bucket_replication(Bucket=self.name, ReplicationConfiguration=rules)

    def link_both(self, document=POLICY, rules=RULES):
        for site in self.sites:
            self.enable_lock(site)
        self.link(self.east, self.west, document, rules)
        self.link(self.west, self.east, document, rules)

    def replication(self, site, action, *flags, code=0):
        done = run(site, "replication", action, self.name, *flags, *(["--timeout", "90s"] if action == "wait" else []), code=code)
        return done.stdout + done.stderr

    def put(self, site, key="k", body=b"data", **options):
        where = {"Bucket": self.name, "Key": key}
        return {**where, "VersionId": site.s3().put_object(**where, Body=body, **options).get("VersionId", "null")}

    def upload(self, site, key, parts, **options):
        s3, where = site.s3(), {"Bucket": self.name, "Key": key}
        where["UploadId"] = s3.create_multipart_upload(**where, **options)["UploadId"]
        summed = {name: value for name, value in options.items() if name == "ChecksumAlgorithm"}
        listed = []
        for number, size in parts.items():
            part = s3.upload_part(**where, **summed, PartNumber=number, Body=os.urandom(size))
            listed.append({"PartNumber": number, "ETag": part["ETag"]})
        s3.complete_multipart_upload(**where, MultipartUpload={"Parts": listed})

    def assert_converged(self, versions, ignored=()):
        """Returns how many changes each site has delivered."""
        totals = [wait_drained(site, "replication", self.name) for site in self.sites]
        for site, total in zip(self.sites, totals, strict=True):
            if total["failed"]:
                self.fail(run(site, "replication", "failures", self.name, code=None).stdout)
        east, west = (contents(site, self.name, ignored) for site in self.sites)
        self.assertEqual(east, west)
        self.assertEqual(len(east) - 1, versions)
        return [total["delivered"] for total in totals]


class TwoWay(SitesCase):
    @pytest.mark.early
    def test_replicas_equal_their_originals(self):
        self.put(self.east, body=b"null version")
        # Both sites count from 1, so these versions tie.
        for site in self.sites:
            self.enable_lock(site)
            self.put(site)
            site.s3().delete_object(**self.where)
        self.link_both()
        # West's first scan includes the replicas that have arrived by then.
        before = self.assert_converged(3)
        self.put(self.east, "empty", b"")
        self.put(self.east, "a/../ü ?+%//", os.urandom(100_000), ChecksumAlgorithm="SHA1")
        described = self.put(
            self.east, ContentType="text/x", CacheControl="no-store", Metadata={"a": "b  c"}, Tagging="x=1&y=%C3%BC",
            WebsiteRedirectLocation="/other", ObjectLockMode="COMPLIANCE", ObjectLockRetainUntilDate=LATER,
        )
        self.upload(self.west, "parts", {2: 5 << 20, 7: 10}, ChecksumAlgorithm="SHA256", Tagging="x=1")
        self.upload(self.west, "empty part", {1: 0})
        self.assertEqual(self.assert_converged(8), [before[0] + 3, before[1] + 2])
        statuses = [site.s3().head_object(**described)["ReplicationStatus"] for site in self.sites]
        self.assertEqual(statuses, ["COMPLETED", "REPLICA"])

        self.west.s3().put_object_legal_hold(**described, LegalHold={"Status": "ON"})
        self.east.s3().delete_object_tagging(**described)
        self.assertEqual(self.assert_converged(8), [before[0] + 4, before[1] + 3])
        head = self.east.s3().head_object(**described)
        self.assertEqual((head["ObjectLockLegalHoldStatus"], head.get("TagCount")), ("ON", None))
        for site in self.sites:
            self.assertIn("10 compared", self.replication(site, "verify", "--deep"))

    def test_concurrent_changes_converge_without_loops(self):
        self.link_both()
        first = self.put(self.east)
        self.assert_converged(1)

        def change(s3):
            for step in range(6):
                s3.put_object(**self.where, Body=os.urandom(random.choice((10, 20_000))))
                s3.put_object_tagging(**first, **tagging(os.urandom(4).hex()))
                if step % 3 == 1:
                    s3.delete_object(**self.where)

        with ThreadPoolExecutor(4) as pool:
            list(pool.map(change, [site.s3(attempts=1) for site in self.sites * 2]))
        self.assertEqual(self.assert_converged(25), [29, 28])

    def make_and_undo_mistakes(self):
        good = self.put(self.east, body=b"good")
        bad = self.put(self.west, body=b"bad")
        self.assert_converged(2)
        marker = {**self.where, "VersionId": self.east.s3().delete_object(**self.where)["VersionId"]}
        self.assert_converged(2)
        for version in (marker, bad):
            self.east.s3().delete_object(**version)
        return good

    def test_an_undelete_arrives(self):
        self.link_both()
        good = self.make_and_undo_mistakes()
        self.replication(self.east, "wait")
        self.assertEqual(self.west.s3().head_object(**self.where)["VersionId"], good["VersionId"])
        self.replication(self.west, "resync")
        self.assert_converged(1)

    @pytest.mark.core("replicate")
    def test_deletions_are_reported_and_kept_unless_asked_for(self):
        self.link_both(OLD_POLICY, OLD_RULES)
        good = self.make_and_undo_mistakes()
        self.replication(self.east, "wait", code=2)
        self.assertEqual(self.replication(self.east, "failures", code=None).count("remains there"), 2)
        self.assertEqual(len(contents(self.west, self.name)) - 1, 2)
        self.replication(self.west, "resync")
        self.replication(self.west, "wait", code=2)
        self.assertEqual(self.east.s3().head_object(**self.where)["VersionId"], good["VersionId"])
        self.assertIn("s3:ListBucketVersions", self.replication(self.east, "verify", code=1))

        # The remedy that the failure names.
        run(self.east, "target", "update", self.name, secrets=self.peer_key(self.west))
        self.put_rules(self.east)
        self.replication(self.east, "retry")
        self.assert_converged(1)


class Failover(SitesCase):
    def test_failover_and_failback(self):
        east, west = self.sites
        self.link_both()
        first = self.put(east, body=os.urandom(50_000))
        self.upload(east, "parts", {1: 20_000})
        run(east, "replication", "wait", self.name)

        # East fails with a backlog.
        west.kill_all()
        late = self.put(east, body=b"late")
        east.s3().put_object_tagging(**first, **tagging("east"))
        east.kill_all()
        west.start()
        self.assertEqual(west.s3().head_object(**self.where)["VersionId"], first["VersionId"])
        newest = self.put(west, body=b"newest")
        west.s3().put_object_tagging(**first, **tagging("west"))
        west.s3().delete_object(Bucket=self.name, Key="parts")
        east.start()
        self.assert_converged(4)
        listed = east.s3().list_object_versions(Bucket=self.name, Prefix="k")["Versions"]
        self.assertEqual([v["VersionId"] for v in listed], [v["VersionId"] for v in (newest, late, first)])
        self.assertEqual(east.s3().get_object_tagging(**first)["TagSet"][0]["Value"], "west")

        # East loses its disk. West also has a version that was once migrated from another store.
        east.kill_all()
        shutil.rmtree(east.nodes[0].data)
        foreign = "3f2b1c9e-0000-4000-8000-0123456789ab"
        self.assertEqual(send(raw(west), "put", f"{self.name}/k", foreign, fields={4: 1}).status, 200)
        self.put(west, "meanwhile")
        east.start().s3().create_bucket(Bucket=self.name)
        self.enable_lock(east)
        self.link(east, west)
        run(west, "target", "update", self.name, "--url", east.endpoint, secrets=self.peer_key(east))
        run(west, "replication", "resync", self.name)
        run(west, "replication", "wait", self.name)
        wait_until("east accepts the id", lambda: east.s3().head_object(**self.where, VersionId=foreign))
        self.assertEqual(self.assert_converged(6)[0], 0)
        self.put(east, body=b"back")
        self.assert_converged(7)
        self.assertEqual(west.s3().get_object(**self.where)["Body"].read(), b"back")
        for site in self.sites:
            run(site, "fsck")


class Interrupted(SitesCase):
    def test_an_upload_resumes_after_a_crash(self):
        self.link_both()
        run(self.east, "target", "update", self.name, "--bandwidth", "256KiB")
        self.upload(self.east, "k", {1: 16 << 20, 2: 10})
        s3 = self.west.s3()
        (upload,) = wait_until("an upload", lambda: s3.list_multipart_uploads(Bucket=self.name).get("Uploads"))
        wait_until("the short part", lambda: s3.list_parts(**self.where, UploadId=upload["UploadId"]).get("Parts"))
        self.east.kill_all()
        run(self.east.start(), "target", "update", self.name, "--bandwidth", "1GiB")
        self.assert_converged(1)
        self.assertNotIn("Uploads", s3.list_multipart_uploads(Bucket=self.name))


@needs_vault
class Encrypted(SitesCase):
    @classmethod
    def setUpClass(cls):
        cls.vault = VaultServer()
        cls.addClassCleanup(cls.vault.close)
        for key in ("key-east", "key-west"):
            cls.vault.create_key(key)
        super().setUpClass()

    @classmethod
    def make_cluster(cls):
        return AllInOneCluster("site", **cls.vault.settings("key-*"))

    def test_a_replica_gets_the_key_of_its_site(self):
        self.link_both()
        rules = self.east.s3().get_bucket_replication(Bucket=self.name)["ReplicationConfiguration"]
        rules["Rules"][0]["SourceSelectionCriteria"]["SseKmsEncryptedObjects"] = {"Status": "Enabled"}
        rules["Rules"][0]["Destination"]["EncryptionConfiguration"] = {"ReplicaKmsKeyID": "key-west"}
        self.east.s3().put_bucket_replication(Bucket=self.name, ReplicationConfiguration=rules)
        options = {"ServerSideEncryption": "aws:kms", "SSEKMSKeyId": "key-east", "ChecksumAlgorithm": "SHA256"}
        self.put(self.east, body=os.urandom(50_000), **options)
        self.upload(self.east, "parts", {1: 50_000}, **options)
        self.assert_converged(2, ignored=["SSEKMSKeyId"])
        for key in ("k", "parts"):
            self.assertEqual(self.west.s3().head_object(Bucket=self.name, Key=key)["SSEKMSKeyId"], "key-west")
