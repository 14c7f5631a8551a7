"""Versions, delete markers and conditions as S3 clients see them, and who may reach them."""

import datetime
import json
import os
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor

import pytest
from botocore.exceptions import ClientError

from access_case import AccessCase, policy, statement
from cluster import wait_until
from content import MIB, content
from raw_s3 import RawS3

MC = os.environ.get("MINIO_CLIENT")
UNKNOWN = "0123456789abcdef" * 2


class Versioning(AccessCase):
    """The bucket is alice's and has versioning enabled. Reads go to the other gateway."""

    def setUp(self):
        self.name = self.new_bucket()
        self.other = self.client(self.keys["alice"], gateway=1)
        self.raw = RawS3(self.cluster.endpoint, *self.keys["alice"])
        self.set_status("Enabled")

    def set_status(self, status):
        self.alice.put_bucket_versioning(Bucket=self.name, VersioningConfiguration={"Status": status})

    def at(self, key="k", version=None):
        return {"Bucket": self.name, "Key": key, **({"VersionId": version} if version else {})}

    def put(self, body, key="k", **options):
        return self.alice.put_object(**self.at(key), Body=body, **options).get("VersionId")

    def read(self, version=None, key="k", client=None):
        return (client or self.other).get_object(**self.at(key, version))["Body"].read()

    def history(self):
        """(id, is a delete marker, is the latest) of every entry, versions first."""
        page = self.other.list_object_versions(Bucket=self.name)
        return [
            (entry["VersionId"], kind == "DeleteMarkers", entry["IsLatest"])
            for kind in ("Versions", "DeleteMarkers") for entry in page.get(kind, [])
        ]

    def delete(self, *entries, client=None, **options):
        return (client or self.alice).delete_objects(Bucket=self.name, Delete={"Objects": list(entries), **options})

    def allow(self, *statements):
        self.alice.put_bucket_policy(Bucket=self.name, Policy=policy(*statements))

    def test_null_version_through_every_state(self):
        self.name = self.new_bucket()
        self.assertNotIn("Status", self.other.get_bucket_versioning(Bucket=self.name))
        self.assertIsNone(self.put(b"before"))
        self.assertNotIn("VersionId", self.other.head_object(**self.at()))
        self.set_status("Enabled")
        self.assertEqual(self.other.head_object(**self.at())["VersionId"], "null")
        kept = self.put(b"kept")
        self.assertEqual((self.read(), self.read("null")), (b"kept", b"before"))
        self.set_status("Suspended")
        self.assertEqual(self.other.get_bucket_versioning(Bucket=self.name)["Status"], "Suspended")
        self.assertIsNone(self.put(b"suspended"))
        self.assertEqual(self.history(), [("null", False, True), (kept, False, False)])
        deleted = self.alice.delete_object(**self.at())
        self.assertEqual((deleted["VersionId"], deleted["DeleteMarker"]), ("null", True))
        self.assertEqual(self.history(), [(kept, False, False), ("null", True, True)])
        self.alice.delete_object(**self.at(version="null"))
        self.assertEqual(self.read(), b"kept")

    def test_delete_marker(self):
        first = self.put(b"first")
        marker = self.alice.delete_object(**self.at())["VersionId"]
        self.assertNotIn("Contents", self.other.list_objects_v2(Bucket=self.name))
        for method in ("GET", "HEAD"):
            for query, status in [("", 404), (f"?versionId={marker}", 405)]:
                got = self.raw.request(method, f"/{self.name}/k{query}")
                self.assertEqual(
                    (got.status, got.getheader("x-amz-delete-marker"), got.getheader("x-amz-version-id")),
                    (status, "true", marker))
                self.assertEqual(got.getheader("last-modified") is not None, status == 405)
        with self.refused("NoSuchKey"):
            self.alice.copy_object(**self.at("copy"), CopySource=self.at())
        with self.refused("InvalidRequest"):
            self.alice.copy_object(**self.at("copy"), CopySource=self.at(version=marker))
        self.assertTrue(self.alice.delete_object(**self.at(version=marker))["DeleteMarker"])
        self.assertEqual(self.read(), b"first")
        marker = self.alice.delete_object(**self.at())["VersionId"]
        self.assertNotIn("DeleteMarker", self.alice.delete_object(**self.at(version=first)))
        with self.refused("BucketNotEmpty"):
            self.alice.delete_bucket(Bucket=self.name)
        self.alice.delete_object(**self.at(version=marker))
        self.alice.delete_bucket(Bucket=self.name)

    def test_every_operation_takes_a_version(self):
        large = content("old", MIB + 1)
        old, new = self.put(large, Metadata={"m": "old"}), self.put(b"new")
        where = self.at(version=old)
        self.assertEqual(self.other.get_object(**where, Range="bytes=5-9")["Body"].read(), large[5:10])
        attributes = self.other.get_object_attributes(**where, ObjectAttributes=["ObjectSize"])
        self.assertEqual((attributes["VersionId"], attributes["ObjectSize"]), (old, len(large)))
        self.alice.put_object_acl(**where, ACL="public-read")
        self.assertEqual(self.read(old, client=self.anonymous), large)
        with self.refused():
            self.read(new, client=self.anonymous)
        upload = {**self.at("parts"), "UploadId": self.alice.create_multipart_upload(**self.at("parts"))["UploadId"]}
        part = self.alice.upload_part_copy(**upload, PartNumber=1, CopySource=where)
        self.assertEqual(part["CopySourceVersionId"], old)
        parts = {"Parts": [{"PartNumber": 1, "ETag": part["CopyPartResult"]["ETag"]}]}
        done = self.alice.complete_multipart_upload(**upload, MultipartUpload=parts)["VersionId"]
        self.assertEqual(self.alice.complete_multipart_upload(**upload, MultipartUpload=parts)["VersionId"], done)
        restored = self.alice.copy_object(**self.at(), CopySource=where)
        self.assertEqual(restored["CopySourceVersionId"], old)
        self.alice.delete_object(**where)
        head = self.other.head_object(**self.at())
        self.assertEqual((head["VersionId"], head["Metadata"]), (restored["VersionId"], {"m": "old"}))
        self.assertEqual((self.read(), self.read(done, "parts")), (large, large))

    def test_bad_input_changes_nothing(self):
        version = self.put(b"data")
        for text in ["", "x", version[:-1], version + "0", "NULL", "0" * 32]:
            for method, query in [("GET", ""), ("DELETE", ""), ("GET", "acl&"), ("DELETE", "tagging&")]:
                got = self.raw.request(method, f"/{self.name}/k?{query}versionId={text}")
                self.assertIn(b"<Code>InvalidArgument</Code>", got.body, (method, query, text))
        self.assertEqual(self.raw.request("PUT", f"/{self.name}/k?versionId={version}").status, 501)
        with self.refused("NoSuchVersion"):
            self.read(UNKNOWN)
        self.alice.delete_object(**self.at(version=UNKNOWN))
        self.assertEqual(self.delete({"Key": "k", "VersionId": "x"})["Errors"][0]["Code"], "NoSuchVersion")
        for markers in [{"VersionIdMarker": version}, {"KeyMarker": "k", "VersionIdMarker": "x"}]:
            with self.refused("InvalidArgument"):
                self.alice.list_object_versions(Bucket=self.name, **markers)
        for configuration, code in [
            ({"Status": "Disabled"}, "MalformedXML"),
            ({}, "IllegalVersioningConfigurationException"),
            ({"Status": "Suspended", "MFADelete": "Enabled"}, "NotImplemented"),
        ]:
            with self.refused(code):
                self.alice.put_bucket_versioning(Bucket=self.name, VersioningConfiguration=configuration)
        self.assertEqual(self.other.get_bucket_versioning(Bucket=self.name)["Status"], "Enabled")
        self.assertEqual(self.history(), [(version, False, True)])

    def test_paging_while_deleting(self):
        def pages(size, **options):
            paginator = self.other.get_paginator("list_object_versions")
            return paginator.paginate(Bucket=self.name, PaginationConfig={"PageSize": size}, **options)

        def entries(page):
            return [(one["Key"], one["VersionId"]) for one in page.get("Versions", []) + page.get("DeleteMarkers", [])]

        self.name = self.new_bucket()
        self.put(b"", "z")
        self.set_status("Enabled")
        expected = []
        for key in ["a b+", "d/1", "d/2", "e/1", "z"]:
            ids = [self.put(b"1", key), self.alice.delete_object(**self.at(key))["VersionId"], self.put(b"2", key)]
            expected += [(key, version) for version in reversed(ids)]
        expected.append(("z", "null"))
        self.assertEqual([entry for page in pages(1) for entry in entries(page)], expected)
        for size in (1, 2, 4):
            listed = list(pages(size, Delimiter="/"))
            self.assertEqual([one["Prefix"] for page in listed for one in page.get("CommonPrefixes", [])], ["d/", "e/"])
            self.assertCountEqual([e for page in listed for e in entries(page)], [e for e in expected if "/" not in e[0]])
        for page in pages(2):
            self.delete(*({"Key": key, "VersionId": version} for key, version in entries(page)))
        self.assertEqual(self.history(), [])

    @pytest.mark.early
    def test_delete_objects(self):
        version = self.put(b"data")
        marked, removed = self.delete({"Key": "k"}, {"Key": "k", "VersionId": version})["Deleted"]
        marker = marked["DeleteMarkerVersionId"]
        self.assertEqual(marked, {"Key": "k", "DeleteMarker": True, "DeleteMarkerVersionId": marker})
        self.assertEqual(removed, {"Key": "k", "VersionId": version})
        self.assertEqual(self.delete({"Key": "k", "VersionId": marker})["Deleted"], [{**marked, "VersionId": marker}])
        created = self.delete(*({"Key": f"{n:04}".ljust(1024, "k")} for n in range(1000)))["Deleted"]
        named = [{"Key": one["Key"], "VersionId": one["DeleteMarkerVersionId"]} for one in created]
        self.assertEqual(len(self.history()), 1000)
        self.assertEqual(self.delete(*named, Quiet=True).keys(), {"ResponseMetadata"})
        self.assertEqual(self.history(), [])

    def test_conditions(self):
        old = self.put(b"old")
        head = self.alice.head_object(**self.at())
        self.put(b"newer")
        past = datetime.datetime(2015, 1, 1)
        for condition in [{"IfMatch": head["ETag"]}, {"IfMatchSize": 3}, {"IfMatchLastModifiedTime": past}]:
            with self.refused("PreconditionFailed"):
                self.alice.delete_object(**self.at(), **condition)
        entry = {"Key": "k", "VersionId": old, "ETag": head["ETag"], "Size": 3}
        self.assertEqual(self.delete({**entry, "LastModifiedTime": past})["Errors"][0]["Code"], "PreconditionFailed")
        self.assertNotIn("Errors", self.delete({**entry, "LastModifiedTime": head["LastModified"]}))
        self.assertTrue(self.alice.delete_object(**self.at(), IfMatch="*")["DeleteMarker"])
        with self.refused("PreconditionFailed"):
            self.alice.delete_object(**self.at(), IfMatch="*")
        with self.refused("NoSuchKey"):
            self.put(b"x", IfMatch="*")

        def create(index):
            try:
                return (self.alice, self.other)[index % 2].put_object(**self.at(), Body=b"x", IfNoneMatch="*")["VersionId"]
            except ClientError as error:
                self.assertEqual(error.response["Error"]["Code"], "PreconditionFailed")
                return None

        with ThreadPoolExecutor(4) as pool:
            self.assertEqual(len([version for version in pool.map(create, range(4)) if version]), 1)
        self.assertEqual(len(self.history()), 3)

    def test_conditional_abort(self):
        upload = {**self.at(), "UploadId": self.alice.create_multipart_upload(**self.at())["UploadId"]}
        with self.refused("PreconditionFailed"):
            self.alice.abort_multipart_upload(**upload, IfMatchInitiatedTime=datetime.datetime(2015, 1, 1))
        (listed,) = self.alice.list_multipart_uploads(Bucket=self.name)["Uploads"]
        self.alice.abort_multipart_upload(**upload, IfMatchInitiatedTime=listed["Initiated"])
        with self.refused("NoSuchUpload"):
            self.alice.abort_multipart_upload(**upload, IfMatchInitiatedTime=listed["Initiated"])

    def test_versions_need_their_own_permissions(self):
        old, new, keys = self.put(b"old"), self.put(b"new"), [f"{self.name}/*"]
        plain = statement("Allow", ["s3:GetObject", "s3:PutObject", "s3:DeleteObject"], keys, "bob")
        only_old = {"StringEquals": {"s3:VersionId": old}}
        self.allow(plain, statement("Allow", "s3:GetObjectVersion", keys, "bob", Condition=only_old))
        self.assertEqual(self.read(old, client=self.bob), b"old")
        self.bob.copy_object(**self.at("copy"), CopySource=self.at(version=old))
        for call in (self.bob.get_object, self.bob.delete_object):
            with self.refused():
                call(**self.at(version=new))
        with self.refused():
            self.bob.copy_object(**self.at("copy"), CopySource=self.at(version=new))
        result = self.delete({"Key": "k"}, {"Key": "k", "VersionId": old}, client=self.bob)
        self.assertEqual([(one["VersionId"], one["Code"]) for one in result["Errors"]], [(old, "AccessDenied")])
        # Without s3:ListBucket, a delete marker looks like any other key that is denied.
        got = RawS3(self.cluster.endpoint, *self.keys["bob"]).request("GET", f"/{self.name}/k")
        self.assertEqual((got.status, got.getheader("x-amz-delete-marker")), (403, None))
        self.allow(statement("Allow", "s3:DeleteObjectVersion", keys, "bob", Condition=only_old))
        result = self.delete(*({"Key": "k", "VersionId": version} for version in (old, new)), client=self.bob)
        self.assertEqual((result["Deleted"][0]["VersionId"], result["Errors"][0]["VersionId"]), (old, new))

    def test_audit_log_names_versions(self):
        def record(result):
            text = f'"requestId":"{result["ResponseMetadata"]["RequestId"]}"'
            log = self.cluster.of("gateway")[0].log
            lines = wait_until("the record", lambda: [one for one in log.read_text().split("\n")[:-1] if text in one])
            return json.loads(lines[0])

        version = self.put(b"data")
        copied = self.alice.copy_object(**self.at("copy"), CopySource=self.at(version=version))
        marked = self.alice.delete_object(**self.at())
        removed = self.delete({"Key": "k", "VersionId": version})
        self.assertEqual((record(copied)["versionId"], record(copied)["sourceVersionId"]), (copied["VersionId"], version))
        self.assertEqual((record(marked)["versionId"], record(marked)["deleteMarker"]), (marked["VersionId"], True))
        self.assertEqual(record(removed)["objects"], [{"key": "k", "versionId": version, "outcome": "success"}])

    def shell(self, *command, **environment):
        key, secret = self.keys["alice"]
        environment = {**self.cluster.client_environment(), "AWS_ACCESS_KEY_ID": key, "AWS_SECRET_ACCESS_KEY": secret, **environment}
        done = subprocess.run(list(map(str, command)), env=environment, capture_output=True, text=True, timeout=300, check=False)
        self.assertEqual(done.returncode, 0, f"{command}\n{done.stdout}\n{done.stderr}")
        return done.stdout

    def test_aws_cli(self):
        def s3api(command, *arguments):
            return json.loads(self.shell("aws", "s3api", command, "--bucket", self.name, "--output", "json", *arguments) or "{}")

        self.name = self.new_bucket()
        s3api("put-bucket-versioning", "--versioning-configuration", "Status=Enabled")
        old = self.put(b"old")
        self.put(b"new")
        self.alice.delete_object(**self.at())
        listing = s3api("list-object-versions", "--page-size", "1")
        self.assertEqual(len(listing["Versions"]), 2)
        s3api("delete-object", "--key", "k", "--version-id", listing["DeleteMarkers"][0]["VersionId"])
        self.assertEqual(self.read(), b"new")
        s3api("copy-object", "--key", "k", "--copy-source", f"{self.name}/k?versionId={old}")
        self.assertEqual(self.read(), b"old")

    def test_rclone(self):
        def rclone(*arguments):
            return self.shell(
                "rclone", *arguments, "--config=/dev/null", "--s3-provider=Other", "--s3-env-auth",
                f"--s3-endpoint={self.cluster.endpoint}", "--s3-region=us-east-1", "--s3-list-chunk=1")

        self.put(b"old", "k.txt")
        new = self.put(b"new", "k.txt")
        names = rclone("lsf", f":s3:{self.name}", "--s3-versions").split()
        (old,) = set(names) - {"k.txt"}
        self.assertEqual(rclone("cat", f":s3:{self.name}/{old}", "--s3-versions"), "old")
        rclone("backend", "cleanup-hidden", f":s3:{self.name}")
        self.assertEqual(self.history(), [(new, False, True)])
        rclone("purge", f":s3:{self.name}")
        with self.refused("NoSuchBucket"):
            self.history()

    @unittest.skipUnless(MC or os.environ.get("CI") == "true", "mc is not installed: it needs micromamba")
    def test_mc(self):
        self.assertTrue(MC, "MINIO_CLIENT is not set: micromamba is required where CI=true")
        alias = self.cluster.endpoint.replace("://", "://{}:{}@".format(*self.keys["alice"]))

        def mc(*arguments):
            return self.shell(MC, "--config-dir", self.cluster.directory / "mc", *arguments, MC_HOST_s=alias, MC_UPDATE="off")

        self.name = self.new_bucket()
        mc("version", "enable", f"s/{self.name}")
        self.put(b"old")
        self.put(b"new")
        mc("rm", f"s/{self.name}/k")
        for expected in (b"new", b"old"):
            mc("undo", f"s/{self.name}/k")
            self.assertEqual(self.read(), expected)
        mc("rm", "--recursive", "--versions", "--force", f"s/{self.name}")
        self.assertEqual(self.history(), [])
