"""Clients that have switched to the cluster while its migration from a real MinIO is paused."""

import json
import os
import re
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from datetime import datetime, timedelta, timezone
from http.client import HTTPConnection

from botocore.exceptions import ClientError

from all_in_one import AllInOneCluster
from bucket_record import differences, object_listing, record, version_listing
from cluster import wait_until
from migration_case import MigrationCase, put_parts
from source_proxy import SourceProxy

TAGS = {"TagSet": [{"Key": "public", "Value": "yes"}]}


class PausedMigration(MigrationCase):
    """Each bucket has the key `copied` on both sides. Nothing that a test adds to the source is copied."""

    PLAIN, VERSIONED, LOCKED = (), (), ()

    @classmethod
    def make_cluster(cls):
        return AllInOneCluster(cls.__name__.lower(), WEBSITE_DOMAIN="web.test")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.new = cls.cluster.s3(attempts=1)
        cls.proxy = SourceProxy(cls.source.url)
        cls.addClassCleanup(cls.proxy.close)
        for name in (*cls.PLAIN, *cls.VERSIONED, *cls.LOCKED):
            cls.old.create_bucket(Bucket=name, ObjectLockEnabledForBucket=name in cls.LOCKED)
            if name in cls.VERSIONED:
                cls.old.put_bucket_versioning(Bucket=name, VersioningConfiguration={"Status": "Enabled"})
            cls.old.put_object(Bucket=name, Key="copied", Body=b"copied")
        cls.migrate("start", "--from", cls.proxy.url, "--interval", "1h", "--wait")
        cls.migrate("pause")

    def read(self, bucket, key, **options):
        return self.new.get_object(Bucket=bucket, Key=key, **options)["Body"].read()

    def names(self, bucket, operation="list_objects_v2", size=1000, **options):
        pages = self.new.get_paginator(operation).paginate(Bucket=bucket, PaginationConfig={"PageSize": size}, **options)
        return sorted(pages.search("[Contents[].Key, Versions[].Key, CommonPrefixes[].Prefix][]|[?@]"))

    def fetch(self, path, **headers):
        with closing(HTTPConnection(self.cluster.endpoints[0].removeprefix("http://"), timeout=60)) as connection:
            connection.request("GET", path, headers=headers)
            response = connection.getresponse()
            return response.status, response.read()


class ReadThrough(PausedMigration):
    PLAIN, VERSIONED, LOCKED = ("reads", "lists", "writes", "edits", "site"), ("history",), ("locked",)

    def test_reads(self):
        parts = [os.urandom(5 << 20), b"tail"]
        where = {"Bucket": "reads", "Key": "in parts+ü"}
        etag = put_parts(self.old, *where.values(), parts, Tagging="a=b", Metadata={"m": "1"})["ETag"]
        self.old.put_object(Bucket="reads", Key="empty", ContentType="text/x")
        self.old.put_object(Bucket="reads", Key="copied", Body=b"replaced", ChecksumAlgorithm="SHA256")
        self.assert_same("reads")
        self.assertEqual(self.read(*where.values(), Range="bytes=-6"), parts[0][-2:] + b"tail")
        self.assertEqual(self.read(*where.values(), PartNumber=2), b"tail")
        with self.refused("304"):
            self.new.get_object(**where, IfNoneMatch=etag)
        found = self.new.get_object_attributes(**where, ObjectAttributes=["ObjectParts"])["ObjectParts"]
        self.assertEqual([part["Size"] for part in found["Parts"]], [5 << 20, 4])
        self.assertEqual(self.new.get_object_acl(**where)["Grants"][0]["Permission"], "FULL_CONTROL")
        target = {"Bucket": "reads", "Key": "target"}
        self.new.copy_object(**target, CopySource=where)
        self.assertTrue(self.read("reads", "target") == b"".join(parts))
        target["UploadId"] = self.new.create_multipart_upload(**target)["UploadId"]
        self.new.upload_part_copy(**target, PartNumber=1, CopySource=where, CopySourceRange="bytes=3-9")
        with self.refused("InvalidBucketState"):
            self.new.delete_bucket(Bucket="reads")
        self.assertEqual(self.new.list_parts(**target)["Parts"][0]["Size"], 7)
        self.old.delete_object(Bucket="reads", Key="copied")
        for key in ("copied", "missing", "a//b", "/empty", "x/../empty", "n" * 300):
            with self.subTest(key), self.refused("NoSuchKey"):
                self.read("reads", key)

    def test_listings(self):
        for key in ("a-1", "a/", "a/1", "a/2", "a0", "gone/1", "gone/deep/2", "z"):
            self.old.put_object(Bucket="lists", Key=key)
        self.old.delete_object(Bucket="lists", Key="copied")
        # MinIO refuses two of these names, which become markers.
        for key in ("a//odd", "a0", "new/../1"):
            self.new.put_object(Bucket="lists", Key=key)
        self.new.delete_objects(
            Bucket="lists", Delete={"Objects": [{"Key": key} for key in ("a/1", "gone/1", "gone/deep/2")]}
        )
        for operation in ("list_objects", "list_objects_v2", "list_object_versions"):
            for size in (1, 1000):
                for options, expected in (
                    ({}, ["a-1", "a/", "a//odd", "a/2", "a0", "new/../1", "z"]),
                    ({"Delimiter": "/"}, ["a-1", "a/", "a0", "new/", "z"]),
                    ({"Delimiter": "/", "Prefix": "a/"}, ["a/", "a//", "a/2"]),
                    ({"Prefix": "a//"}, ["a//odd"]),
                ):
                    with self.subTest(operation, size=size, **options):
                        self.assertEqual(self.names("lists", operation, size, **options), expected)
        self.assertEqual(self.names("lists", Prefix="z", StartAfter="b"), ["z"])
        self.assertEqual(self.names("lists", Prefix="a", StartAfter="b"), [])

    def test_versions(self):
        where = {"Bucket": "history", "Key": "k"}
        ids = [self.old.put_object(**where, Body=body)["VersionId"] for body in (b"1", b"2", b"3")]
        marker = self.old.delete_object(**where)["VersionId"]
        self.assert_same("history")
        with self.refused("NoSuchKey"):
            self.read("history", "k")
        with self.refused("MethodNotAllowed"):
            self.read("history", "k", VersionId=marker)
        self.assertTrue(self.new.delete_object(**where, VersionId=marker)["DeleteMarker"])
        self.assertNotIn("DeleteMarker", self.new.delete_object(**where, VersionId=ids[2]))
        self.assertEqual(self.read("history", "k"), b"2")
        self.assertEqual(self.names("history"), ["copied", "k"])
        own = self.new.put_object(**where, IfMatch=self.new.head_object(**where)["ETag"])["VersionId"]
        listed = version_listing(self.new, "history", Prefix="k", PaginationConfig={"PageSize": 1})
        self.assertEqual(
            [(entry["VersionId"], entry["IsLatest"]) for entry in listed],
            [(own, "true"), (ids[1], "false"), (ids[0], "false")],
        )
        self.new.delete_object(**where, VersionId=own)
        for version in (own, ids[2], "null", "no-such-id"):
            with self.subTest(version), self.refused("NoSuchVersion"):
                self.read("history", "k", VersionId=version)
        self.old.delete_object(Bucket="history", Key="copied")
        self.new.put_object(Bucket="history", Key="copied", IfNoneMatch="*")

    def test_conditional_writes(self):
        where = {"Bucket": "writes", "Key": "k"}
        etag = self.old.put_object(**where, Body=b"old")["ETag"]
        upload = {**where, "UploadId": self.new.create_multipart_upload(**where)["UploadId"]}
        part = {"PartNumber": 1, "ETag": self.new.upload_part(**upload, PartNumber=1, Body=b"part")["ETag"]}
        with self.refused("PreconditionFailed"):
            self.new.complete_multipart_upload(**upload, MultipartUpload={"Parts": [part]}, IfNoneMatch="*")
        with self.refused("PreconditionFailed"):
            self.new.put_object(**where, Body=bytes(1 << 20), IfNoneMatch="*")
        with self.refused("PreconditionFailed"):
            self.new.delete_object(**where, IfMatch='"other"')
        self.assertEqual(self.proxy.matching("GET /writes/k"), [])

        def replace(body):
            try:
                return self.new.put_object(**where, Body=body, IfMatch=etag) and body
            except ClientError as error:
                return self.assertEqual(error.response["Error"]["Code"], "PreconditionFailed")

        with ThreadPoolExecutor(4) as pool:
            winners = list(filter(None, pool.map(replace, (b"1", b"2", b"3", b"4"))))
        self.assertEqual(winners, [self.read("writes", "k")])

    def test_metadata_changes(self):
        for key in ("tags", "self"):
            self.old.put_object(Bucket="edits", Key=key, Body=b"old", Tagging="public=yes&b=c")
        self.new.put_object_tagging(Bucket="edits", Key="tags", Tagging=TAGS)
        self.new.copy_object(
            Bucket="edits", Key="self", CopySource="edits/self", MetadataDirective="REPLACE", Metadata={"m": "1"}
        )
        for key in ("tags", "self"):
            self.old.delete_object(Bucket="edits", Key=key)
            self.assertEqual(self.read("edits", key), b"old")
        self.assertEqual(self.new.get_object_tagging(Bucket="edits", Key="tags")["TagSet"], TAGS["TagSet"])
        found = self.new.get_object(Bucket="edits", Key="self")
        self.assertEqual((found["Metadata"], found["TagCount"]), ({"m": "1"}, 2))

    def test_locks(self):
        until = datetime.now(timezone.utc).replace(microsecond=0) + timedelta(days=1)
        where = {"Bucket": "locked", "Key": "k"}
        where["VersionId"] = self.old.put_object(**where, Body=b"1")["VersionId"]
        retention = {"Mode": "GOVERNANCE", "RetainUntilDate": until}
        self.old.put_object_retention(**where, Retention=retention)
        self.assertEqual(self.new.get_object_retention(**where)["Retention"], retention)
        with self.refused("AccessDenied"):
            self.new.delete_object(**where)
        with self.refused("AccessDenied"):
            self.new.put_object_retention(**where, Retention={**retention, "RetainUntilDate": until - timedelta(hours=1)})
        self.new.delete_object(**where, BypassGovernanceRetention=True)
        held = {"Key": "copied", "VersionId": self.old.head_object(Bucket="locked", Key="copied")["VersionId"]}
        self.old.put_object_legal_hold(Bucket="locked", **held, LegalHold={"Status": "ON"})
        errors = self.new.delete_objects(Bucket="locked", Delete={"Objects": [held]})["Errors"]
        self.assertEqual([error["Code"] for error in errors], ["AccessDenied"])
        self.new.put_object_legal_hold(Bucket="locked", **held, LegalHold={"Status": "OFF"})
        self.new.delete_object(Bucket="locked", **held)
        self.assertEqual(version_listing(self.new, "locked"), [])

    def test_a_website_with_a_policy_by_tags(self):
        self.old.put_object(Bucket="site", Key="index.html", Body=b"page", Tagging="public=yes")
        self.new.delete_public_access_block(Bucket="site")
        self.new.put_bucket_website(Bucket="site", WebsiteConfiguration={"IndexDocument": {"Suffix": "index.html"}})
        statement = {
            "Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::site/*",
            "Condition": {"StringEquals": {"s3:ExistingObjectTag/public": "yes"}},
        }
        self.new.put_bucket_policy(Bucket="site", Policy=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
        self.assertEqual(self.fetch("/", Host="site.web.test"), (200, b"page"))
        self.assertEqual(self.fetch("/site/copied")[0], 403)
        self.old.put_object_tagging(Bucket="site", Key="copied", Tagging=TAGS)
        self.assertEqual(self.fetch("/site/copied"), (200, b"copied"))


class Outages(PausedMigration):
    PLAIN = ("down", "refusing", "hanging")

    def test_errors_of_the_source_are_503(self):
        for bucket, status, code in (("down", 502, None), ("refusing", 403, "InvalidAccessKeyId")):
            self.old.put_object(Bucket=bucket, Key="remote", Body=b"remote")
            fault = self.proxy.fail("", status, code)
            self.addCleanup(fault.end)
            self.new.put_object(Bucket=bucket, Key="own", Body=b"own")
            self.assertEqual([self.read(bucket, key) for key in ("own", "copied")], [b"own", b"copied"])
            with self.assertRaisesRegex(ClientError, "ServiceUnavailable.*being migrated"):
                self.read(bucket, "remote")
            with self.refused("ServiceUnavailable"):
                self.names(bucket)
            fault.end()
            self.assertEqual(self.read(bucket, "remote"), b"remote")

    def test_a_hanging_source_delays_few_reads(self):
        self.old.put_object(Bucket="hanging", Key="copied", Body=b"newer")
        fault = self.proxy.stall("/hanging")
        self.addCleanup(fault.end)
        self.assertEqual({self.read("hanging", "copied") for _ in range(30)}, {b"copied"})
        self.assertLess(fault.hits, 10)
        count = re.search(rb"(?m)^dst_read_through_unconfirmed_reads_total\S* (\d+)", self.fetch("/metrics")[1])
        self.assertGreaterEqual(int(count[1]), 30)
        fault.end()
        wait_until("the source's version", lambda: self.read("hanging", "copied") == b"newer", 60)


class ManyKeys(PausedMigration):
    VERSIONED = ("many",)

    def test_full_pages_before_and_after_finish(self):
        keys = [f"d{number // 1100}/{number:04}" for number in range(2300)]
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda key: self.old.put_object(Bucket="many", Key=key), keys + keys[1500:1510] * 3))
        self.assertEqual(differences(version_listing(self.old, "many"), version_listing(self.new, "many")), [])
        for page in self.new.get_paginator("list_object_versions").paginate(Bucket="many", Prefix="d0/"):
            entries = [{name: each[name] for name in ("Key", "VersionId")} for each in page["Versions"]]
            self.assertNotIn("Errors", self.new.delete_objects(Bucket="many", Delete={"Objects": entries}))
        self.assertEqual(self.names("many", Delimiter="/"), ["copied", "d1/", "d2/"])
        self.assertEqual([entry["Key"] for entry in object_listing(self.new, "many")], ["copied", *keys[1100:]])
        seen = record(self.new, "many")
        self.migrate("finish")
        self.source.kill()
        self.assert_same("many", expected=seen)


class ConfiguredBucket(MigrationCase):
    def test_a_bucket_with_cached_settings_reads_through(self):
        bucket = self.bucket(self.source_bucket())
        self.new.put_bucket_tagging(Bucket=bucket, Tagging=TAGS)
        self.assertEqual(object_listing(self.new, bucket), [])
        self.start("--interval", "1h", "--wait")
        self.migrate("pause")
        self.old.put_object(Bucket=bucket, Key="late", Body=b"late")
        self.assertEqual(self.new.get_object(Bucket=bucket, Key="late")["Body"].read(), b"late")
