"""What a pass downloads, verifies and stores, from real stores. Comparisons follow `finish`, which ends read-through."""

import base64
import hashlib
import json
import os
import zlib

from all_in_one import AllInOneCluster
from bucket_record import object_listing, record
from cluster import Cluster, wait_until
from migration_case import MigrationCase, put_parts
from source_stores import Garage, MinIO, SeaweedFS, SourceProxy
from synthetic_source import SyntheticSource
from vault_server import VaultServer, needs_vault

MIB = 1 << 20
PARTS = [os.urandom(5 * MIB + 1), os.urandom(1000)]


class CopyCase(MigrationCase):
    def proxied(self):
        proxy = SourceProxy(self.source.url)
        self.addCleanup(proxy.close)
        return proxy

    def failures(self):
        listed = json.loads(self.migrate("failures", "--json", code=None).stdout)["failures"]
        return {failure.get("key"): failure["reason"] for failure in listed}

    def copy(self, bucket, **options):
        self.start("--bucket", bucket, "--wait", **options)

    def keys(self, bucket):
        return [entry["Key"] for entry in object_listing(self.new, bucket)]


class Passes(CopyCase):
    def test_later_passes_download_only_changes(self):
        bucket, proxy = self.source_bucket(versioned=True), self.proxied()
        ids = [self.old.put_object(Bucket=bucket, Key="k", Body=bytes([n]))["VersionId"] for n in range(3)]
        marker = self.old.delete_object(Bucket=bucket, Key="k")["VersionId"]
        put_parts(self.old, bucket, "parts", PARTS, ChecksumAlgorithm="SHA256")
        self.copy(bucket, url=proxy.url)
        self.assertEqual(len(proxy.matching(f"/{bucket}/k")), 3, proxy.requests)
        proxy.requests.clear()
        self.copy(bucket, url=proxy.url)
        self.assertEqual(proxy.matching(f"/{bucket}/[^?]"), [])
        for version in (ids[1], marker):
            self.old.delete_object(Bucket=bucket, Key="k", VersionId=version)
        self.old.put_object_tagging(Bucket=bucket, Key="parts", Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
        self.migrate("finish")
        self.assertEqual(proxy.matching(f"GET /{bucket}/[^?](?!.*tagging)"), [])
        self.assert_same(bucket)


class Faults(CopyCase):
    def test_bad_objects_are_listed_and_not_stored(self):
        bucket, proxy = self.source_bucket(), self.proxied()
        for key in ("altered", "cut", "good", "interrupted", "rotten", "truncated"):
            self.old.put_object(Bucket=bucket, Key=key, Body=PARTS[0][:3 * MIB])
        put_parts(self.old, bucket, "altered-parts", PARTS)
        [rotten], [truncated] = ((self.source.data / bucket / key).glob("*/part.1") for key in ("rotten", "truncated"))
        with open(rotten, "r+b") as file:
            file.seek(2 * MIB)
            file.write(b"bit rot")
        os.truncate(truncated, 100)
        proxy.corrupt(f"GET /{bucket}/altered(?!.*(attributes|tagging))", at=500)
        proxy.cut(f"GET /{bucket}/cut", after=1000)
        proxy.cut(f"GET /{bucket}/interrupted", after=MIB, times=2)
        self.copy(bucket, url=proxy.url, code=2)
        failures = self.failures()
        self.assertEqual(sorted(failures), ["altered", "altered-parts", "cut", "rotten", "truncated"])
        self.assertIn("do not match its ETag", failures["altered-parts"])
        self.migrate("finish", code=2)
        self.migrate("finish", "--accept-failures")
        self.assertEqual(self.keys(bucket), ["good", "interrupted"])
        self.assertTrue(self.new.get_object(Bucket=bucket, Key="interrupted")["Body"].read() == PARTS[0][:3 * MIB])

    def test_a_key_with_too_many_versions_is_listed(self):
        source = SyntheticSource(101_003, per_key=101_000)
        self.addCleanup(source.close)
        self.copy(source.BUCKET, url=source.url, code=2)
        self.assertIn("more than 100000 versions", self.failures()[source.key(0)])
        self.migrate("cancel", "--yes")
        self.assertEqual(self.keys(source.BUCKET), [source.key(101_000)])

    def test_parts_survive_a_restart(self):
        bucket, proxy = self.source_bucket(), self.proxied()
        put_parts(self.old, bucket, "k", [PARTS[0], *PARTS])
        download = f"GET /{bucket}/k(?!.*(attributes|tagging))"
        proxy.rewrite(download, bytes, times=2)
        third = proxy.stall(download)
        self.start("--bucket", bucket, "--concurrency", 1, url=proxy.url)
        wait_until("the third part is requested", lambda: third.hits)
        self.assertNotIn("Uploads", self.new.list_multipart_uploads(Bucket=bucket))
        self.cluster.kill_all()
        proxy.clear()
        proxy.requests.clear()
        self.cluster.start()
        # `finish` would interrupt the download of the last part, which is then repeated.
        self.migrate("status", "--wait")
        self.migrate("finish")
        self.assertEqual(len(proxy.matching(download)), 1, proxy.requests)
        self.assert_same(bucket)


class Formats(CopyCase):
    """Into erasure-coded chunks."""

    @classmethod
    def make_cluster(cls):
        return Cluster("migration-formats", coordinators=1, storage=4, gateways=1, ERASURE_CODING="2+2")

    @classmethod
    def make_source(cls):
        return MinIO(https=True, kms=True, MINIO_COMPRESSION_ENABLE="on", MINIO_COMPRESSION_EXTENSIONS=".txt")

    def copy(self, bucket, **options):
        self.start("--bucket", bucket, "--wait", "--source-ca-file", self.source.ca_file, **options)

    def test_encryption_at_the_source(self):
        bucket = self.source_bucket()
        kms = {"ServerSideEncryption": "aws:kms", "SSEKMSKeyId": MinIO.KMS_KEY}
        for key, options in {"s3": {"ServerSideEncryption": "AES256"}, "kms": kms}.items():
            self.old.put_object(Bucket=bucket, Key=key, Body=PARTS[0], **options)
            put_parts(self.old, bucket, key + "-parts", PARTS, **options)
        expected = record(self.old, bucket)
        self.old.put_object(Bucket=bucket, Key="own", Body=b"x", SSECustomerAlgorithm="AES256", SSECustomerKey="k" * 32)
        self.copy(bucket, code=2)
        self.assertEqual({key: "SSE-C" in reason for key, reason in self.failures().items()}, {"own": True})
        self.migrate("finish", "--accept-failures")
        self.assert_same(bucket, expected)

        etag, md5 = self.new.head_object(Bucket=bucket, Key="kms")["ETag"], f'"{hashlib.md5(PARTS[0]).hexdigest()}"'
        self.assertNotEqual(etag, md5)
        copy = self.new.copy_object(Bucket=bucket, Key="copy", CopySource=f"{bucket}/kms", CopySourceIfMatch=etag)
        self.assertEqual(copy["CopyObjectResult"]["ETag"], md5)
        checked = self.cluster.dstnode("fsck", "--deep")
        self.assertEqual(checked.returncode, 0, checked.stdout + checked.stderr)

    def test_checksums_copies_and_compression(self):
        bucket = self.source_bucket(versioned=True)
        plain = self.source.client(request_checksum_calculation="when_required")
        plain.put_object(Bucket=bucket, Key="compressed.txt", Body=b"text " * MIB)
        put_parts(plain, bucket, "compressed-parts.txt", [b"text " * MIB, b"end"])
        put_parts(plain, bucket, "one-part", PARTS[1:])
        put_parts(self.old, bucket, "composite", PARTS, ChecksumAlgorithm="CRC32")
        where = {"Bucket": bucket, "Key": "full"}
        upload = self.old.create_multipart_upload(**where, ChecksumAlgorithm="CRC32", ChecksumType="FULL_OBJECT")
        where["UploadId"], parts = upload["UploadId"], []
        for number, body in enumerate(PARTS, 1):
            part = self.old.upload_part(**where, PartNumber=number, Body=body, ChecksumAlgorithm="CRC32")
            parts.append({"PartNumber": number, "ETag": part["ETag"], "ChecksumCRC32": part["ChecksumCRC32"]})
        crc = base64.b64encode(zlib.crc32(b"".join(PARTS)).to_bytes(4, "big")).decode()
        self.old.complete_multipart_upload(
            **where, MultipartUpload={"Parts": parts}, ChecksumType="FULL_OBJECT", ChecksumCRC32=crc
        )
        for key in ("composite", "full"):
            self.old.copy_object(Bucket=bucket, Key=key + "-copy", CopySource=f"{bucket}/{key}")
            self.old.copy_object(Bucket=bucket, Key=key, CopySource=f"{bucket}/{key}", MetadataDirective="REPLACE")
        self.copy(bucket)
        self.migrate("finish")
        expected = record(self.old, bucket)
        for entry in expected:
            # MinIO's copies have no parts, yet keep the checksum of the original's.
            if "parts" not in entry and "-" in entry.get("x-amz-checksum-crc32", ""):
                del entry["x-amz-checksum-crc32"]
        self.assert_same(bucket, expected)


@needs_vault
class WithVault(CopyCase):
    @classmethod
    def make_source(cls):
        return MinIO(kms=True)

    @classmethod
    def make_cluster(cls):
        cls.vault = VaultServer()
        cls.addClassCleanup(cls.vault.close)
        return AllInOneCluster("migration-vault", **cls.vault.settings(MinIO.KMS_KEY))

    def test_sse_kms_keeps_its_key(self):
        bucket, kms = self.source_bucket(), {"ServerSideEncryption": "aws:kms", "SSEKMSKeyId": MinIO.KMS_KEY}
        self.old.put_object(Bucket=bucket, Key="whole", Body=PARTS[1], **kms)
        put_parts(self.old, bucket, "parts", PARTS, ChecksumAlgorithm="SHA256", **kms)
        self.copy(bucket, code=2)
        reasons = {key: "SSE-KMS key" in reason for key, reason in self.failures().items()}
        self.assertEqual(reasons, {"parts": True, "whole": True})
        self.vault.create_key(MinIO.KMS_KEY)
        wait_until("the gateway finds the new key", lambda: self.migrate("finish"))
        self.assert_same(bucket)
        for key in reasons:
            old, new = (s3.head_object(Bucket=bucket, Key=key) for s3 in (self.old, self.new))
            self.assertEqual([new[name] for name in kms], [old[name] for name in kms])


class RandomETags(CopyCase):
    @classmethod
    def make_source(cls):
        source = MinIO()
        source.command.insert(1, "--no-compat")
        return source

    def test_random_etags_are_kept_on_request(self):
        bucket = self.source_bucket()
        self.old.put_object(Bucket=bucket, Key="small", Body=b"small")
        put_parts(self.old, bucket, "parts", PARTS)
        self.copy(bucket, code=2)
        self.assertIn("--no-etag-check", self.failures()["small"])
        self.start("--no-etag-check", "--wait")
        self.migrate("verify", "--deep")
        self.migrate("finish")
        self.assert_same(bucket)


class FromGarage(CopyCase):
    @classmethod
    def make_source(cls):
        return Garage()

    def test_large_objects_and_deletions(self):
        bucket = self.source_bucket()
        plain = self.source.client(request_checksum_calculation="when_required")
        for key in ("a/b", "a.b", "a0", "gone"):
            plain.put_object(Bucket=bucket, Key=key, Body=b"old")
        plain.put_object(Bucket=bucket, Key="whole", Body=PARTS[0] * 2)
        put_parts(plain, bucket, "parts", [PARTS[0] * 2, *PARTS])
        plain.copy_object(Bucket=bucket, Key="copy", CopySource=f"{bucket}/parts")
        self.copy(bucket)
        plain.delete_object(Bucket=bucket, Key="gone")
        plain.put_object(Bucket=bucket, Key="a/b", Body=b"new")
        self.migrate("finish")
        expected = sorted(record(self.old, bucket, versions=False), key=lambda entry: entry["Key"])
        self.assert_same(bucket, expected, versions=False, ignore=["content-type", "parts"])
        # SeaweedFS reports the whole size in a HEAD for a part.
        sizes = [self.new.head_object(Bucket=bucket, Key="parts", PartNumber=n)["ContentLength"] for n in (1, 2, 3)]
        self.assertEqual(sizes, [2 * len(PARTS[0]), *map(len, PARTS)])


class FromSeaweedFS(FromGarage):
    @classmethod
    def make_source(cls):
        return SeaweedFS()
