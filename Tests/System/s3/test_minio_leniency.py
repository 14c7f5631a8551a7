"""Requests that MinIO accepts and Amazon S3 refuses, and conditions on writes, in both profiles."""

import hashlib
import http.client
import re

import pytest
from botocore.auth import S3SigV4QueryAuth, SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from all_in_one import AllInOneCluster
from iam_case import allow, aws_client, create_user
from raw_s3 import RawS3, response
from s3_case import S3Case

LIFECYCLE = "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/>{}</Rule></LifecycleConfiguration>"
VERSIONING = "<VersioningConfiguration><Status>Enabled</Status>{}</VersioningConfiguration>"


def outcome(reply):
    found = re.search(rb"<Code>(.*?)<", reply.body)
    return found[1].decode() if found else reply.status


class Standard(S3Case):
    profile = "standard"

    @classmethod
    def make_cluster(cls):
        return AllInOneCluster(f"leniency-{cls.profile}", DEFAULTS_PROFILE=cls.profile)

    def expect(self, reply, minio, standard):
        self.assertEqual(outcome(reply), minio if self.profile == "minio" else standard, reply.body)

    def send(self, method, target, headers=None, body=""):
        return self.raw.request(method, f"/{self.name}{target}", headers, body.encode())

    def signed(self, signer, method, target, added, body=b""):
        """`added` headers are not signed, and neither is the body."""
        request = AWSRequest(method, f"{self.cluster.endpoint}/{self.name}{target}")
        signer(Credentials(self.cluster.access_key, self.cluster.secret_key), "s3", "us-east-1").add_auth(request)
        connection = http.client.HTTPConnection(self.raw.place.netloc, timeout=60)
        self.addCleanup(connection.close)
        connection.request(method, request.url.removeprefix(self.cluster.endpoint), body, {**request.headers, **added})
        reply = connection.getresponse()
        reply.body = reply.read()
        return reply

    def upload(self, key, headers):
        created = self.send("POST", f"/{key}?uploads", headers)
        return f"/{key}?uploadId=" + re.search(rb"<UploadId>(.*?)<", created.body)[1].decode()

    def complete(self, upload, headers=None):
        part = f"<Part><PartNumber>1</PartNumber><ETag>{hashlib.md5(b'part').hexdigest()}</ETag></Part>"
        return self.send("POST", upload, headers, f"<CompleteMultipartUpload>{part}</CompleteMultipartUpload>")

    def test_empty_values(self):
        self.put("k")
        self.expect(self.send("GET", "/k?versionId=&partNumber="), 200, "InvalidArgument")
        self.expect(self.send("PUT", "/c", {"x-amz-copy-source": f"{self.name}/k?versionId="}), 200, "InvalidArgument")
        self.assertEqual(outcome(self.send("PUT", "/k?partNumber=", body="other")), "NotImplemented")
        delete = "<Delete><Object><Key>k</Key><VersionId/>{}</Object></Delete>"
        self.expect(self.send("POST", "?delete", body=delete.format("<ETag/>")), "PreconditionFailed", "NoSuchVersion")
        self.expect(self.send("POST", "?delete", body=delete.format("")), 200, "NoSuchVersion")
        self.expect(self.send("GET", "/k"), "NoSuchKey", 200)

    def test_two_slashes_and_no_length(self):
        self.expect(self.raw.request("GET", "//"), 200, "InvalidBucketName")
        with self.raw.connect() as connection:
            connection.sendall(self.raw.head("PUT", f"/{self.name}/empty", length=None))
            self.expect(response(connection), 200, "MissingContentLength")

    @pytest.mark.early
    def test_a_signature_covers_no_more_than_before(self):
        self.put("k")
        self.expect(self.signed(SigV4Auth, "GET", "/k", {}), 200, "InvalidRequest")
        self.assertEqual(outcome(self.signed(SigV4Auth, "PUT", "/k", {}, b"added")), "InvalidRequest")
        self.expect(self.signed(S3SigV4QueryAuth, "GET", "/k", {"Authorization": "Token a"}), 200, "InvalidArgument")
        self.assertEqual(outcome(self.signed(S3SigV4QueryAuth, "GET", "/k", {"Authorization": "AWS a:b"})), "InvalidRequest")
        tagged = "/t?x-amz-tagging=a%3Db"
        self.expect(self.signed(S3SigV4QueryAuth, "PUT", tagged, {"x-amz-tagging": "a=b"}), 200, "AccessDenied")
        for added in ({"x-amz-tagging": "a=c"}, {"x-amz-acl": "public-read"}):
            self.assertEqual(outcome(self.signed(S3SigV4QueryAuth, "PUT", tagged, added)), "AccessDenied")
        self.assertEqual(self.read("k"), b"data")

    def test_parts_repeat_the_headers_of_their_upload(self):
        headers = {"x-amz-acl": "public-read", "x-amz-tagging": "a=b"}
        upload = self.upload("k", headers)
        self.expect(self.send("PUT", upload + "&partNumber=1", headers, "part"), 200, "NotImplemented")
        other = self.send("PUT", upload + "&partNumber=1", {"x-amz-tagging": "a=c"}, "part")
        self.assertEqual(outcome(other), "NotImplemented")
        self.expect(self.complete(upload, headers), 200, "NotImplemented")

    def test_elements_of_minio(self):
        expiration = "<Expiration><Days>1</Days><ExpiredObjectAllVersions>{}</ExpiredObjectAllVersions></Expiration>"
        for target, document in [
            ("?lifecycle", LIFECYCLE.format(expiration.format("true"))),
            ("?lifecycle", LIFECYCLE.format("<DelMarkerExpiration><Days>1</Days></DelMarkerExpiration>")),
            ("?versioning", VERSIONING.format("<ExcludedPrefixes><Prefix>a/</Prefix></ExcludedPrefixes>")),
            ("?versioning", VERSIONING.format("<ExcludeFolders>true</ExcludeFolders>")),
        ]:
            self.assertEqual(outcome(self.send("PUT", target, body=document)), "NotImplemented", document)
        self.expect(self.send("PUT", "?lifecycle", body=LIFECYCLE.format(expiration.format("false"))), 200, "NotImplemented")

    def test_configuration_lists_are_empty(self):
        for kind in ("analytics", "intelligent_tiering", "inventory", "metrics"):
            listed = getattr(self.s3, f"list_bucket_{kind}_configurations")(Bucket=self.name)
            self.assertEqual((set(listed), listed["IsTruncated"]), ({"ResponseMetadata", "IsTruncated"}, False))

    def test_the_condition_of_an_upload_holds_at_its_completion(self):
        create_only = {"If-None-Match": "*"}
        late, first = self.upload("k", create_only), self.upload("k", create_only)
        for upload in (late, first):
            self.assertEqual(self.send("PUT", upload + "&partNumber=1", create_only, "part").status, 200)
        self.assertEqual(outcome(self.complete(first, {"If-None-Match": '"other"'})), "InvalidRequest")
        self.assertEqual([outcome(self.complete(upload)) for upload in (first, first, late)], [200, 200, "PreconditionFailed"])
        iam = aws_client("iam", self.cluster.endpoint, (self.cluster.access_key, self.cluster.secret_key))
        writer = RawS3(self.cluster.endpoint, *create_user(iam, allow("s3:PutObject"))["Key"])
        statuses = [writer.request("POST", f"/{self.name}/k?uploads", {"If-Match": tag}).status for tag in ("*", '"guess"')]
        self.assertEqual(statuses, [200, 403])

    def test_other_writes_refuse_a_condition(self):
        self.put("k", Tagging="a=b")
        part = self.upload("k", {}) + "&partNumber=1"
        for method, target in [("DELETE", "/k?tagging"), ("PUT", "/k?acl"), ("DELETE", "?policy"), ("PUT", part)]:
            for name in ("If-Match", "If-Unmodified-Since", "x-amz-if-match-size"):
                self.assertEqual(outcome(self.send(method, target, {name: "1"})), "InvalidRequest", (target, name))


class MinIOProfile(Standard):
    profile = "minio"
