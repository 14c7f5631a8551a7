"""Customer-provided keys (SSE-C), SSE-S3 headers and a bucket's encryption configuration."""

import base64
import hashlib
import http.client
import json
import secrets
import unittest
import urllib.parse
import zlib

from cluster import Cluster, s3_client
from content import MIB, content
from form_upload import post
from s3_case import S3Case
from sqlite_files import wait_for_checksums

PREFIX = "x-amz-server-side-encryption"


def encoded(data):
    return base64.b64encode(data).decode()


class Key:
    def __init__(self):
        self.raw = secrets.token_bytes(32)
        self.text, self.md5 = encoded(self.raw), encoded(hashlib.md5(self.raw).digest())
        self.options = {
            "SSECustomerAlgorithm": "AES256", "SSECustomerKey": self.text, "SSECustomerKeyMD5": self.md5,
        }
        self.source = {"CopySource" + name: value for name, value in self.options.items()}
        self.headers = {
            f"{PREFIX}-customer-algorithm": "AES256", f"{PREFIX}-customer-key": self.text,
            f"{PREFIX}-customer-key-md5": self.md5,
        }


A, B = Key(), Key()


class ServerSideEncryption(S3Case):
    @classmethod
    def make_cluster(cls):
        cluster = Cluster(
            "sse", coordinators=1, storage=1, gateways=0, REPLICATION_FACTOR=1, LOG_LEVEL="debug"
        )
        cluster.add("gateway", "g1", SSE_C_ALLOW_HTTP="true", AUDIT_LOG="stdout")
        cluster.add("gateway", "g2", TRUSTED_PROXIES="127.0.0.1")
        return cluster

    def get(self, key, **options):
        return self.s3.get_object(Bucket=self.name, Key=key, **options)

    def assert_echoes(self, response, key):
        self.assertEqual((response["SSECustomerAlgorithm"], response["SSECustomerKeyMD5"]), ("AES256", key.md5))
        self.assertNotIn("ServerSideEncryption", response)

    def send(self, method, url, headers, body=None):
        place = urllib.parse.urlsplit(url)
        connection = http.client.HTTPConnection(place.netloc, timeout=60)
        self.addCleanup(connection.close)
        connection.request(method, f"{place.path}?{place.query}", body, headers)
        response = connection.getresponse()
        return response.status, response.read()

    def test_only_its_key_reads_an_object(self):
        for size in (0, 100, MIB + 1):
            data = content("sse", size)
            checksum = encoded(hashlib.sha256(data).digest())
            put = self.put("k", data, ChecksumAlgorithm="SHA256", **A.options)
            self.assert_echoes(put, A)
            self.assertEqual(put["ChecksumSHA256"], checksum)
            self.assertNotIn(hashlib.md5(data).hexdigest(), put["ETag"])
            got = self.get("k", ChecksumMode="ENABLED", **A.options)
            self.assert_echoes(got, A)
            self.assertEqual((got["Body"].read(), got["ETag"], got["ChecksumSHA256"]), (data, put["ETag"], checksum))
            where = {"Bucket": self.name, "Key": "k"}
            attributes = {**where, "ObjectAttributes": ["Checksum"]}
            found = self.s3.get_object_attributes(**attributes, **A.options)
            self.assertEqual(found["Checksum"]["ChecksumSHA256"], checksum)
            for options, code in (({}, "InvalidRequest"), (B.options, "InvalidArgument")):
                with self.refused(code):
                    self.get("k", IfNoneMatch=put["ETag"], **options)
                with self.refused(code):
                    self.s3.get_object_attributes(**attributes, **options)
                with self.refused("400"):
                    self.s3.head_object(**where, **options)
        self.assertEqual(self.get("k", Range="bytes=65530-65540", **A.options)["Body"].read(), data[65530:65541])
        self.assertEqual(self.put("k")["ServerSideEncryption"], "AES256")
        with self.refused("InvalidRequest"):
            self.get("k", **A.options)

    def test_a_copy_adds_changes_and_removes_a_key(self):
        data = content("copy", 100_000)
        self.put("k", data)
        copy = {"Bucket": self.name, "Key": "k", "CopySource": f"{self.name}/k"}
        self.assert_echoes(self.s3.copy_object(**copy, **A.options), A)
        with self.refused("InvalidRequest"):
            self.s3.copy_object(**copy, MetadataDirective="REPLACE")
        with self.refused("InvalidArgument"):
            self.s3.copy_object(**copy, **B.source, **B.options)
        self.s3.copy_object(**copy, **A.source, **B.options)
        self.assertEqual(self.get("k", **B.options)["Body"].read(), data)
        self.assertEqual(self.s3.copy_object(**copy, **B.source)["ServerSideEncryption"], "AES256")
        self.assertEqual(self.read("k"), data)

    def test_each_version_has_its_own_key(self):
        self.s3.put_bucket_versioning(Bucket=self.name, VersioningConfiguration={"Status": "Enabled"})
        first = self.put("k", b"first", **A.options)["VersionId"]
        self.put("k", b"second", **B.options)
        self.assertEqual(self.get("k", VersionId=first, **A.options)["Body"].read(), b"first")
        with self.refused("InvalidArgument"):
            self.get("k", VersionId=first, **B.options)
        self.s3.put_object_tagging(
            Bucket=self.name, Key="k", Tagging={"TagSet": [{"Key": "a", "Value": "b"}]}
        )
        self.assertEqual(self.get("k", **B.options)["Body"].read(), b"second")

    def test_an_upload_with_a_checksum_needs_its_key_throughout(self):
        first, last = content("first", 5 * MIB), content("last", 100)
        self.put("source", last, **B.options)
        upload = self.begin("k", ChecksumAlgorithm="CRC32", ChecksumType="FULL_OBJECT", **A.options)
        copy = {**upload, "PartNumber": 2, "CopySource": f"{self.name}/source", **B.source}
        one = self.s3.upload_part(**upload, PartNumber=1, Body=first, **A.options)
        two = self.s3.upload_part_copy(**copy, **A.options)
        self.assert_echoes(one, A)
        self.assert_echoes(two, A)
        parts = [
            {"PartNumber": number, "ETag": part["ETag"], "ChecksumCRC32": part["ChecksumCRC32"]}
            for number, part in ((1, one), (2, two["CopyPartResult"]))
        ]
        complete = {**upload, "MultipartUpload": {"Parts": parts}}
        for options, code in (({}, "InvalidRequest"), (B.options, "InvalidArgument")):
            for call, arguments in (
                (self.s3.upload_part, {**upload, "PartNumber": 3}), (self.s3.upload_part_copy, copy),
                (self.s3.list_parts, upload), (self.s3.complete_multipart_upload, complete),
            ):
                with self.refused(code):
                    call(**arguments, **options)
        listed = self.s3.list_parts(**upload, **A.options)["Parts"]
        checksums = [encoded(zlib.crc32(data).to_bytes(4, "big")) for data in (first, last, first + last)]
        self.assertEqual([part["ChecksumCRC32"] for part in listed], checksums[:2])
        for _ in range(2):
            self.assertEqual(self.s3.complete_multipart_upload(**complete, **A.options)["ChecksumCRC32"], checksums[2])
        with self.refused("InvalidRequest"):
            self.s3.complete_multipart_upload(**complete)
        self.assertEqual(self.get("k", **A.options)["Body"].read(), first + last)
        part = self.get("k", PartNumber=2, ChecksumMode="ENABLED", **A.options)
        self.assertEqual((part["Body"].read(), part["ChecksumCRC32"]), (last, checksums[1]))

    def test_the_longest_checksum_is_kept(self):
        self.put("k", b"data", ChecksumAlgorithm="SHA512", **A.options)
        got = self.get("k", ChecksumMode="ENABLED", **A.options)
        self.assertEqual(got["ChecksumSHA512"], encoded(hashlib.sha512(got["Body"].read()).digest()))

    def test_an_upload_without_a_checksum_completes_without_its_key(self):
        upload = self.begin("k", **A.options)
        etag = self.s3.upload_part(**upload, PartNumber=1, Body=b"data", **A.options)["ETag"]
        self.assertNotIn("ChecksumCRC32", self.s3.list_parts(**upload)["Parts"][0])
        done = self.s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": etag}]})
        self.assertNotIn("ServerSideEncryption", done)
        self.assertNotIn("ChecksumCRC64NVME", done)
        self.assertEqual(self.get("k", **A.options)["Body"].read(), b"data")
        with self.refused("InvalidRequest"):
            self.s3.upload_part(**self.begin("plain"), PartNumber=1, Body=b"data", **A.options)

    def test_forms_and_presigned_urls_take_a_key(self):
        s3 = self.cluster.s3(signature_version="s3v4")
        form = s3.generate_presigned_post(
            self.name, "k", dict(A.headers), [{name: value} for name, value in A.headers.items()]
        )
        self.assertEqual(post(form, b"form").getheader(f"{PREFIX}-customer-key-md5"), A.md5)
        where = {"Bucket": self.name, "Key": "k"}
        any_key = s3.generate_presigned_url("get_object", {**where, "SSECustomerAlgorithm": "AES256"})
        self.assertEqual(self.send("GET", any_key, A.headers), (200, b"form"))
        one_key = s3.generate_presigned_url("put_object", {**where, **A.options})
        self.assertEqual(self.send("PUT", one_key, B.headers, b"x")[0], 403)
        self.assertEqual(self.send("PUT", one_key, A.headers, b"x")[0], 200)
        self.assertEqual(self.send("PUT", s3.generate_presigned_url("put_object", where), A.headers, b"x")[0], 403)

    def test_a_key_needs_https(self):
        self.put("k", **A.options)
        s3 = self.cluster.s3(1, signature_version="s3v4")
        where = {"Bucket": self.name, "Key": "k"}
        with self.refused("InvalidArgument"):
            s3.put_object(**where, Body=b"other", **A.options)
        with self.refused("InvalidArgument"):
            s3.copy_object(Bucket=self.name, Key="copy", CopySource=where, **A.source)
        url = s3.generate_presigned_url("get_object", {**where, **A.options})
        self.assertEqual(self.send("GET", url, {**A.headers, "X-Forwarded-Proto": "http"})[0], 400)
        self.assertEqual(self.send("GET", url, {**A.headers, "X-Forwarded-Proto": "https"}), (200, b"data"))

    def test_a_bucket_can_block_customer_keys(self):
        def rule():
            return self.s3.get_bucket_encryption(Bucket=self.name)["ServerSideEncryptionConfiguration"]["Rules"][0]

        def configure(algorithm, more=""):
            document = (
                "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault>"
                f"<SSEAlgorithm>{algorithm}</SSEAlgorithm></ApplyServerSideEncryptionByDefault>{more}"
                "</Rule></ServerSideEncryptionConfiguration>"
            )
            return self.raw.request("PUT", f"/{self.name}?encryption", body=document.encode()).status

        standard = rule()
        self.put("old", **A.options)
        upload = self.begin("k", **A.options)
        parts = [{"PartNumber": 1, "ETag": self.s3.upload_part(**upload, PartNumber=1, **A.options)["ETag"]}]
        blocked = "<BlockedEncryptionTypes><EncryptionType>SSE-C</EncryptionType></BlockedEncryptionTypes>"
        self.assertEqual(configure("AES256", "<BucketKeyEnabled>true</BucketKeyEnabled>" + blocked), 200)
        self.assertEqual((configure("aws:kms"), configure("DES")), (501, 400))
        self.assertTrue(rule()["BucketKeyEnabled"])
        with self.refused("AccessDenied"):
            self.put("new", **A.options)
        with self.refused("AccessDenied"):
            self.s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})
        with self.refused("NotImplemented"):
            self.put("new", ServerSideEncryption="aws:kms")
        self.s3.copy_object(Bucket=self.name, Key="plain", CopySource=f"{self.name}/old", **A.source)
        self.assertEqual(self.keys(), ["old", "plain"])
        self.s3.delete_bucket_encryption(Bucket=self.name)
        self.assertEqual(rule(), standard)
        self.put("new", **A.options)

    def test_a_policy_can_require_customer_keys(self):
        statement = {
            "Effect": "Deny", "Principal": "*", "Action": "s3:PutObject", "Resource": f"arn:aws:s3:::{self.name}/*",
            "Condition": {"Null": {f"s3:{PREFIX}-customer-algorithm": "true"}},
        }
        self.s3.put_bucket_policy(Bucket=self.name, Policy=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
        made = json.loads(self.cluster.dstnode("key", "create", "--json").stdout)
        self.s3 = s3_client(self.cluster.endpoint, made["id"], made["secret"])
        with self.refused("AccessDenied"):
            self.put("k")
        upload = self.begin("k", **A.options)
        parts = [{"PartNumber": 1, "ETag": self.s3.upload_part(**upload, PartNumber=1, **A.options)["ETag"]}]
        self.s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})

    def test_fsck_needs_no_key_and_no_file_has_it(self):
        for size in (100, 300_000):
            self.put(f"k{size}", content("fsck", size), **A.options)
            with self.refused("InvalidArgument"):
                self.get(f"k{size}", **B.options)
        result = self.cluster.dstnode("fsck", "--deep")
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        wait_for_checksums(self.cluster)
        secret = [A.raw, A.text.encode(), A.md5.encode(), base64.b64decode(A.md5)]
        for path in [*self.cluster.directory.glob("*.log"), *(self.cluster.directory / "c1").rglob("*")]:
            if path.is_file():
                data = path.read_bytes()
                self.assertFalse(any(form in data for form in secret), path)


if __name__ == "__main__":
    unittest.main()
