"""Usage and quotas of buckets: `dstnode bucket`, and what S3 clients then get."""

import json
from concurrent.futures import ThreadPoolExecutor

from botocore.exceptions import ClientError

from content import MIB
from s3_case import S3Case


class Quotas(S3Case):
    def bucket_command(self, *arguments):
        answer = self.cluster.dstnode("bucket", *arguments, "--json")
        self.assertEqual(answer.returncode, 0, answer.stderr)
        return json.loads(answer.stdout)

    def quota(self, *options):
        return self.bucket_command("quota", self.name, *options)

    def usage(self):
        buckets = self.bucket_command("list")["buckets"]
        bucket = next(bucket for bucket in buckets if bucket["name"] == self.name)
        return [bucket[name] for name in ("objects", "bytes", "uploads", "uploadBytes")]

    def test_usage(self):
        """the list follows writes, copies, uploads and deletes in buckets of all ranges"""
        others = {self.bucket(f"usage-{size}"): size for size in range(1, 7)}
        for name, size in others.items():
            self.s3.put_object(Bucket=name, Key="k", Body=bytes(size))
        self.put("a", bytes(100))
        self.put("a", bytes(20_000))
        self.s3.copy_object(Bucket=self.name, Key="b", CopySource=f"{self.name}/a")
        upload = self.begin("m")
        self.s3.upload_part(**upload, PartNumber=1, Body=bytes(7))
        self.assertEqual(self.usage(), [2, 40_000, 1, 7])
        text = self.cluster.dstnode("bucket", "list").stdout
        self.assertRegex(text, rf"{self.name} +dstorage +2 +39 KiB +1 \(7 B\) +none")
        self.s3.abort_multipart_upload(**upload)
        self.s3.delete_object(Bucket=self.name, Key="a")
        self.assertEqual(self.usage(), [1, 20_000, 0, 0])
        sizes = {b["name"]: b["bytes"] for b in self.bucket_command("list")["buckets"]}
        self.assertEqual({name: sizes[name] for name in others}, others)

    def test_size(self):
        """every kind of write stops at the quota, and a full bucket can still shrink"""
        self.assertEqual(self.quota("--size", "6MiB")["quota"], {"bytes": 6 * MIB})
        self.put("a", bytes(6 * MIB))
        source, upload = f"{self.name}/a", self.begin("m")
        for write in (
            lambda: self.put("b", b"1"),
            lambda: self.put("a", bytes(6 * MIB + 1)),
            lambda: self.s3.copy_object(Bucket=self.name, Key="b", CopySource=source),
            lambda: self.s3.upload_part(**upload, PartNumber=1, Body=bytes(20_000)),
            lambda: self.s3.upload_part_copy(**upload, PartNumber=1, CopySource=source),
        ):
            with self.refused("QuotaExceeded"):
                write()
        self.quota("--size", "10")
        self.assertIn("10 B (exceeded)", self.cluster.dstnode("bucket", "quota", self.name).stdout)
        self.s3.copy_object(
            Bucket=self.name, Key="a", CopySource=source, MetadataDirective="REPLACE"
        )
        self.put("a", bytes(5 * MIB))
        self.s3.delete_object(Bucket=self.name, Key="a")
        self.put("b", bytes(10))
        self.assertEqual(self.quota("--objects", "5")["quota"], {"bytes": 10, "objects": 5})
        self.assertEqual(self.quota("--size", "none")["quota"], {"objects": 5})
        self.put("c", bytes(11))

    def test_concurrent_writers(self):
        """writers on two gateways fill a quota exactly"""
        self.quota("--objects", "7")
        clients = [self.cluster.s3(gateway=number) for number in (0, 1)]

        def write(number):
            try:
                clients[number % 2].put_object(Bucket=self.name, Key=f"{number}", Body=b"x")
            except ClientError as error:
                return error.response["Error"]["Code"]
            return "stored"

        with ThreadPoolExecutor(8) as pool:
            outcomes = sorted(pool.map(write, range(20)))
        self.assertEqual(outcomes, ["QuotaExceeded"] * 13 + ["stored"] * 7)
        self.assertEqual(len(self.keys()), 7)

    def test_bad_input(self):
        """a limit that is not understood changes nothing"""
        self.quota("--size", "1KiB")
        for arguments, message in (
            (("quota", self.name, "--size", "much"), "must be a size"),
            (("quota", self.name, "--objects=-1"), "whole number"),
            (("quota", "no-such-bucket", "--size", "1"), "NoSuchBucket"),
            (("list", "--account", "nobody"), "no user 'nobody'"),
        ):
            answer = self.cluster.dstnode("bucket", *arguments)
            self.assertNotEqual(answer.returncode, 0)
            self.assertIn(message, answer.stderr)
        path = f"/-/admin/v1/buckets/{self.name}/quota"
        for body in (b"", b'{"size": 1}', b'{"bytes": -1}', b'{"bytes": 1.5}', b'{"bytes": 1e30}'):
            self.assertEqual(self.raw.request("PUT", path, body=body).status, 400, body)
        self.assertEqual(self.quota()["quota"], {"bytes": 1024})
