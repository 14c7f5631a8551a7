"""Migration from each kind of store, and the refusal of a source that cannot be read."""

import gzip
import json
import os
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone

from all_in_one import AllInOneCluster
from bucket_record import differences, object_listing, record, version_listing
from migration_case import MigrationCase, put_parts
from source_stores import Garage, MinIO, SeaweedFS, SourceProxy

# Their order by bytes differs from their order by directories.
NESTED = ["a/b", "a/c/d", "a/c.e", "a.b", "a-/x", "a0", "c/", "c/d", "c.d", ".hidden", *(f"a-{n}" for n in range(12))]
ODD = ["a b+c%2F&<?#", "t\x01\r\n", "\u00e9", "e\u0301", "q[minio_cache:v2,return:]", "/".join(["k" * 204] * 5)]
PART_SIZES = [(5 << 20) + 1, 7]


def put_keys(s3, bucket, keys):
    def put(key):
        s3.put_object(Bucket=bucket, Key=key, Body=b"" if key.endswith("/") else key.encode(), ContentType="a/b")

    with ThreadPoolExecutor(8) as pool:
        list(pool.map(put, keys))


class SourceCase(MigrationCase):
    def keys(self, bucket, page=1000, **options):
        return [entry["Key"] for entry in object_listing(self.new, bucket, MaxKeys=page, **options)]

    def start_paused(self, bucket):
        """Returns a proxy for the source. Objects that are then written there can only be read through."""
        proxy = SourceProxy(self.source.url)
        self.addCleanup(proxy.close)
        self.start("--bucket", bucket, "--wait", url=proxy.url)
        self.migrate("pause")
        return proxy

    def assert_refusal(self, cause, *arguments, **options):
        self.assertIn(cause, self.start(*arguments, code=1, **options).stderr)


class PlainBucket:
    KEYS = NESTED + ODD
    HAS_CHECKSUMS = True

    def test_plain_bucket(self):
        bucket = self.source_bucket()
        put_keys(self.old, bucket, self.KEYS)
        checksum = {"ChecksumAlgorithm": "CRC32"} if self.HAS_CHECKSUMS else {}
        put_parts(self.old, bucket, "parts", [os.urandom(size) for size in PART_SIZES], **checksum)
        self.old.put_object(
            Bucket=bucket, Key="zipped", Body=gzip.compress(b"text"), ContentEncoding="gzip", ContentType="a/b",
            CacheControl="no-cache", Metadata={"a$b": "c d"}, Tagging="a=b",
        )
        self.start("--bucket", bucket)
        self.migrate("finish")

        expected = sorted(object_listing(self.old, bucket), key=lambda entry: entry["Key"])
        self.assertEqual(self.keys(bucket), sorted([*self.KEYS, "parts", "zipped"]))
        self.assertEqual(differences(expected, object_listing(self.new, bucket)), [])
        for entry in expected:
            # Without a range, boto3 takes Garage's composite checksum for one of the whole object.
            where = {"Bucket": bucket, "Key": entry["Key"], **({"Range": "bytes=0-"} if entry["Size"] else {})}
            old, new = self.old.get_object(**where), self.new.get_object(**where)
            self.assertTrue(old["Body"].read() == new["Body"].read(), entry)
            for field in ("ContentEncoding", "CacheControl", "Metadata", "TagCount"):
                self.assertEqual(old.get(field), new.get(field), entry)
        sizes = [self.new.head_object(Bucket=bucket, Key="parts", PartNumber=n)["ContentLength"] for n in (1, 2)]
        self.assertEqual(sizes, PART_SIZES)


class Listings:
    def test_short_pages(self):
        bucket = self.source_bucket()
        proxy = self.start_paused(bucket)
        keys = sorted(NESTED + ODD)
        put_keys(self.old, bucket, keys)
        for page in (1, 3, 1000):
            self.assertEqual(self.keys(bucket, page), keys)
        for prefix, after in [("a", "a.b"), ("c", "a/"), ("a/", "b"), (".", ""), ("a//", "a//b"), ("", "a/../z")]:
            expected = [key for key in keys if key.startswith(prefix) and key > after]
            self.assertEqual(self.keys(bucket, 2, Prefix=prefix, StartAfter=after), expected)
        self.assertEqual(self.keys(bucket, 2, Delimiter="/"), [key for key in keys if "/" not in key])
        for alias in ("/a0", "a//b", "c/../a0", "a\\b", "a/"):
            with self.subTest(alias), self.refused("NoSuchKey"):
                self.new.get_object(Bucket=bucket, Key=alias)
        self.assertLessEqual(proxy.methods, {"GET", "HEAD"})

    def test_several_pages(self):
        bucket = self.source_bucket()
        keys = sorted([*(f"logs-{n}" for n in range(1100)), *(f"logs/{n}" for n in range(1100)), "z"])
        put_keys(self.old, bucket, keys)
        self.start("--bucket", bucket, "--wait")
        self.assertEqual(self.keys(bucket, StartAfter="logs/0"), keys[1101:])
        self.migrate("finish")
        self.assertEqual(self.keys(bucket), keys)

    def test_a_404_of_another_cause_is_an_outage(self):
        bucket = self.source_bucket()
        proxy = self.start_paused(bucket)
        new = self.cluster.s3(attempts=1)
        with self.refused("404"):
            new.head_object(Bucket=bucket, Key="key")
        page = proxy.fail("/key", status=404, code=None)
        with self.refused("503"):
            new.head_object(Bucket=bucket, Key="key")
        page.end()
        self.old.delete_bucket(Bucket=bucket)
        with self.refused("503"):
            new.head_object(Bucket=bucket, Key="key")

    def test_wrong_credentials(self):
        self.assert_refusal("check SOURCE_ACCESS_KEY", SOURCE_ACCESS_KEY="unknown")
        self.assert_refusal("check SOURCE_SECRET_KEY", SOURCE_SECRET_KEY="wrong-secret")


class FromGarage(PlainBucket, Listings, SourceCase):
    KEYS = (*NESTED, *ODD, "x/../y", "x//z", ".", "a")
    make_source = Garage

    def test_checksum_of_a_whole_multipart_object(self):
        bucket = self.source_bucket()
        parts = [os.urandom(size) for size in PART_SIZES]
        put_parts(self.old, bucket, "whole", parts, ChecksumAlgorithm="CRC32", ChecksumType="FULL_OBJECT")
        self.start("--bucket", bucket)
        self.migrate("finish")
        self.assert_same(bucket, versions=False, ignore=["content-type"])

    def test_plain_bucket(self):
        super().test_plain_bucket()


class FromSeaweedFS(PlainBucket, Listings, SourceCase):
    HAS_CHECKSUMS = False
    make_source = SeaweedFS

    def test_versions(self):
        bucket = self.source_bucket()
        put_keys(self.old, bucket, ["a0"])
        put_parts(self.old, bucket, "parts", [os.urandom(size) for size in (9 << 20, 7)])
        self.old.put_object(Bucket=bucket, Key="large", Body=os.urandom(9 << 20))
        self.old.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
        for _ in range(2):
            put_keys(self.old, bucket, ["a", "a-1", "a/b", "a0"])
        self.old.delete_object(Bucket=bucket, Key="a-1")
        self.start("--bucket", bucket)
        self.migrate("finish")
        # SeaweedFS lists the first three differently, and gives each part the whole size. Headers are compared.
        self.assert_same(bucket, ignore=["IsLatest", "ETag", "LastModified", "parts"])

    def test_plain_bucket(self):
        super().test_plain_bucket()


class FromMinIO(PlainBucket, Listings, SourceCase):
    @classmethod
    def make_source(cls):
        return MinIO(console=True, MINIO_SITE_REGION="site-1")

    def user(self, name, *denied):
        rules = [("Allow", ["s3:*"]), ("Deny", denied)]
        statements = [{"Effect": effect, "Action": actions, "Resource": "arn:aws:s3:::*"} for effect, actions in rules]
        (self.source.directory / name).write_text(json.dumps({"Version": "2012-10-17", "Statement": statements}))
        self.source.mc("admin", "policy", "create", "source", name, name)
        self.source.mc("admin", "user", "add", "source", name, self.source.secret_key)
        self.source.mc("admin", "policy", "attach", "source", name, "--user", name)
        return name

    def test_a_history_of_several_pages(self):
        bucket = self.source_bucket(versioned=True)
        for _ in range(1100):
            self.old.put_object(Bucket=bucket, Key="d/key.txt")
        put_keys(self.old, bucket, ["a", "z"])
        self.start("--bucket", bucket)
        self.migrate("finish")
        self.assertEqual(differences(version_listing(self.old, bucket), version_listing(self.new, bucket)), [])

    def test_a_key_that_cannot_read_locks(self):
        bucket = self.source_bucket(locked=True)
        self.old.put_object(Bucket=bucket, Key="held", ObjectLockLegalHoldStatus="ON")
        right = "s3:GetObjectLegalHold"
        self.assert_refusal(right, "--bucket", bucket, SOURCE_ACCESS_KEY=self.user("no-holds", right))

    def test_denied_versions_matter_only_with_versioning(self):
        proxy = SourceProxy(self.source.url)
        self.addCleanup(proxy.close)
        proxy.fail(r"\?versions=", status=403, code="AccessDenied")
        history, plain = self.source_bucket("history", versioned=True), self.source_bucket()
        put_keys(self.old, plain, ["key"])
        self.assert_refusal("s3:ListBucketVersions", "--bucket", history, url=proxy.url)
        self.start("--bucket", plain, url=proxy.url)
        self.migrate("finish")
        self.assert_same(plain)

    def test_wrong_urls(self):
        self.assert_refusal("MinIO's console", url=self.source.console_url)
        self.assert_refusal("use http://", url=f"https://{self.source.address}")
        self.assert_refusal("--bucket", url=f"{self.source.url}/bucket")
        self.assert_refusal("this cluster", url=self.cluster.endpoints[0])

    def test_a_name_that_is_switched_to_the_cluster(self):
        bucket = self.source_bucket()
        proxy = self.start_paused(bucket)
        proxy.target = self.cluster.endpoints[0]
        with self.refused("503"):
            self.cluster.s3(attempts=1).head_object(Bucket=bucket, Key="key")
        self.assertEqual(proxy.matching("/key"), [f"HEAD /{bucket}/key"])

    def test_short_pages(self):
        super().test_short_pages()


class FromMinIOOverTLS(SourceCase):
    @classmethod
    def make_source(cls):
        return MinIO(https=True, kms=True, MINIO_COMPRESSION_ENABLE="on", MINIO_COMPRESSION_EXTENSIONS=".log")

    def test_refusals(self):
        self.assert_refusal("not trusted")
        self.assert_refusal("use https://", url=f"http://{self.source.address}")

    def test_encrypted_and_compressed_objects(self):
        bucket = self.source_bucket()
        parts = [b"x" * size for size in PART_SIZES]
        put_parts(self.old, bucket, "compressed.log", parts, ChecksumAlgorithm="SHA256")
        put_parts(self.old, bucket, "parts", parts, ChecksumAlgorithm="CRC32", ServerSideEncryption="AES256")
        self.old.put_object(Bucket=bucket, Key="small", Body=b"x", ServerSideEncryption="AES256")
        expected = record(self.old, bucket)
        self.old.put_object(Bucket=bucket, Key="own", Body=b"x", SSECustomerAlgorithm="AES256", SSECustomerKey="k" * 32)
        self.start("--bucket", bucket, "--source-ca-file", self.source.ca_file, "--wait", code=2)
        self.assertIn("SSE-C", self.migrate("failures").stdout)
        self.migrate("finish", "--accept-failures")
        self.assert_same(bucket, expected)


class OtherCluster(AllInOneCluster):
    """A cluster with the interface of a source store."""

    client = AllInOneCluster.s3

    @property
    def url(self):
        return self.endpoints[0]

    @property
    def credentials(self):
        return {"SOURCE_ACCESS_KEY": self.access_key, "SOURCE_SECRET_KEY": self.secret_key}


class FromDstorage(PlainBucket, SourceCase):
    KEYS = (*FromGarage.KEYS, "/lead")

    @classmethod
    def make_source(cls):
        return OtherCluster("source")

    def test_versions_and_locks(self):
        bucket = self.source_bucket(locked=True)
        until = datetime.now(timezone.utc) + timedelta(days=1)
        self.old.put_object(Bucket=bucket, Key="key", ObjectLockMode="COMPLIANCE", ObjectLockRetainUntilDate=until)
        self.old.delete_object(Bucket=bucket, Key="key")
        self.old.put_object(Bucket=bucket, Key="key", Body=b"new", Tagging="a=b", ObjectLockLegalHoldStatus="ON")
        self.start("--bucket", bucket)
        self.migrate("finish")
        self.assert_same(bucket)
