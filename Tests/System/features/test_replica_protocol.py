"""The receiving end of replication between two clusters: permissions, bad input and repeated requests."""

import os
import re
import urllib.error
import urllib.request
from pathlib import Path

from access_case import AccessCase, policy, statement
from all_in_one import AllInOneCluster
from raw_s3 import RawS3
from replica_requests import send

ID = "00000000000000070000000000000001"
TAGS = {2: {1: {1: "team", 2: "a"}}}
LOCKS = {11: {1: 1, 2: 4 * 10**12}, 12: 2}
NEEDS = [
    ("put", {}, "ReplicateObject PutObject"),
    ("put", {"fields": TAGS}, "ReplicateTags PutObjectTagging"),
    ("put", {"head": LOCKS}, "PutObjectRetention PutObjectLegalHold"),
    ("open", {}, "ReplicateObject PutObject"),
    ("complete", {}, "ReplicateObject PutObject"),
    ("update", {"head": {17: {3: 1}}}, "ReplicateObject ReplicateTags PutObjectVersionTagging"),
    ("update", {"head": {17: {4: 1, 5: 1}}}, "PutObjectRetention PutObjectLegalHold"),
    ("marker", {}, "ReplicateDelete DeleteObject"),
    ("delete", {}, "ReplicateDelete DeleteObjectVersion"),
]


class ReplicaProtocol(AccessCase):
    @classmethod
    def make_cluster(cls):
        return AllInOneCluster("replica")

    def setUp(self):
        self.name = self.new_bucket(ObjectLockEnabledForBucket=True)
        self.where = {"Bucket": self.name, "Key": "k"}

    def expect(self, outcome, action, version=ID, user="alice", **options):
        """`outcome` is an error code, or "ok"."""
        reply = send(RawS3(self.cluster.endpoint, *self.keys[user]), action, f"{self.name}/k", version, **options)
        found = "ok" if reply.status == 200 else re.search("<Code>(.*)</Code>", reply.body.decode())[1]
        self.assertEqual(found, outcome, (action, options.keys(), reply.body))
        return reply.body

    def set_policy(self, effect, action, principal="*", **more):
        rule = statement(effect, f"s3:{action}", [f"{self.name}/*"], principal, **more)
        self.alice.put_bucket_policy(Bucket=self.name, Policy=policy(rule))

    def ids(self):
        page = self.alice.list_object_versions(Bucket=self.name)
        return [entry["VersionId"] for entry in page.get("Versions", []) + page.get("DeleteMarkers", [])]

    def test_each_permission_is_needed(self):
        source = (Path(__file__).parents[3] / "Sources/Protocols/S3/ReplicaProtocol.swift").read_text()
        self.assertEqual({row[0] for row in NEEDS}, set(re.findall(r"(?m)^    case (\w+)$", source)))
        for action, options, rights in NEEDS:
            self.expect("AccessDenied", action, user="bob", **options)
            for right in rights.split():
                self.set_policy("Deny", right)
                self.expect("AccessDenied", action, **options)
        self.set_policy("Deny", "PutObject", Condition={"StringEquals": {"s3:RequestObjectTag/team": "a"}})
        self.expect("AccessDenied", "put", fields=TAGS)
        self.set_policy("Allow", "*")
        url = f"{self.cluster.endpoint}/{self.name}/k?dst-replica=marker&versionId={ID}"
        with self.assertRaisesRegex(urllib.error.HTTPError, "403"):
            urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, b"", timeout=60)
        self.assertEqual(self.ids(), [])

        # The sender chooses neither owner nor grants.
        self.expect("ok", "put", user="bob", head={8: {1: "bob", 2: {1: 1, 3: 1}}, 11: LOCKS[11]})
        self.set_policy("Deny", "BypassGovernanceRetention")
        with self.refused():
            self.bob.get_object(**self.where)
        self.assertIn(b"Object lock", self.expect("InvalidRequest", "delete"))
        self.alice.delete_bucket_policy(Bucket=self.name)
        self.expect("ok", "delete")
        self.assertEqual(self.ids(), [])

    def test_bad_input_stores_nothing(self):
        for outcome, options in [
            ("InvalidArgument", {"version": ""}),
            ("InvalidArgument", {"headers": {"x-amz-dst-description": "-1"}}),
            ("IncompleteBody", {"headers": {"x-amz-dst-description": "60000:00"}}),
            ("BadDigest", {"headers": {"x-amz-dst-description": "3:00"}}),
            ("InvalidRequest", {"headers": {"If-None-Match": "*"}}),
            ("InvalidRequest", {"fields": {1: b"\xff"}}),
            ("InvalidRequest", {"fields": {3: 2**63}}),
            ("InvalidRequest", {"fields": {2: {1: [{1: str(n)} for n in range(11)]}}}),
            ("BadDigest", {"fields": {7: bytes(16)}}),
            ("BadDigest", {"head": {6: {1: 1, 2: bytes(4)}}}),
            ("InvalidRequest", {"head": {6: {1: 1, 2: bytes(5)}}}),
            ("IncompleteBody", {"head": {1: 5}}),
            ("InvalidRequest", {"head": {1: 2**64 - 1}}),
            ("InvalidRequest", {"head": {2: "a\r\nb"}}),
            ("InvalidRequest", {"head": {3: 2**62}}),
            ("InvalidRequest", {"head": {4: {1: "set-cookie", 2: "a=b"}}}),
            ("InvalidRequest", {"head": {7: 2}}),
            ("InvalidRequest", {"head": {11: {1: 9}}}),
        ]:
            with self.subTest(options):
                self.expect(outcome, "put", **options)
        self.expect("NotImplemented", "rename")
        self.assertEqual(self.ids(), [])
        self.name = self.new_bucket()
        self.expect("InvalidBucketState", "put")

    def test_a_repeated_put_keeps_the_data(self):
        data = os.urandom(100_000)
        for _ in range(2):
            self.expect("ok", "put", data=data)
        self.assertIn(b"other content", self.expect("InvalidRequest", "put"))
        found = self.alice.get_object(**self.where)
        self.assertEqual((found["Body"].read(), found["LastModified"].year, self.ids()), (data, 2001, [ID]))

    def test_an_upload_resumes(self):
        for _ in range(2):
            upload = self.expect("ok", "open")[2:18]
            address = {**self.where, "UploadId": upload.hex()}
            etags = [
                self.alice.upload_part(**address, PartNumber=number, Body=body)["ETag"].strip('"')
                for number, body in ((1, b"da"), (2, b"ta"))
            ]
            resumed = self.expect("ok", "open")
            self.assertTrue(upload in resumed and all(etag.encode() in resumed for etag in etags))
            self.set_policy("Deny", "ReplicateObject")
            with self.refused():
                self.alice.upload_part(**address, PartNumber=1, Body=b"xx")
            self.alice.delete_bucket_policy(Bucket=self.name)
            parts = [{1: number, 2: etag} for number, etag in enumerate(etags, 1)]
            self.expect("InvalidRequest", "complete", fields={5: upload, 6: parts[:1]})
            self.expect("NoSuchUpload", "complete", version="null", fields={5: upload, 6: parts})
            self.expect("ok", "complete", fields={5: upload, 6: parts})
            self.assertNotIn("Uploads", self.alice.list_multipart_uploads(Bucket=self.name))
            self.assertEqual((self.alice.get_object(**self.where)["Body"].read(), self.ids()), (b"data", [ID]))
