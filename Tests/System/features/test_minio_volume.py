"""What a node reads from MinIO's drives, compared with what the real MinIO served from them."""

import base64
import hashlib
import json
import random
import shutil

from botocore.exceptions import ClientError

import minio_sample as sample
from bucket_record import differences, object_listing, record
from cluster import s3_client
from content import KIB, MIB, content
from migration_case import put_parts
from minio_rights import send
from source_stores import MinIO
from takeover_case import TakeoverCase, contents, put_all

STATIC_KEY = {"MINIO_KMS_SECRET_KEY": "static:" + base64.b64encode(bytes(range(32))).decode()}
COMPRESSION = {"MINIO_COMPRESSION_ENABLE": "on", "MINIO_COMPRESSION_ALLOW_ENCRYPTION": "on"}


def compressible(size):
    """Has short and long repeats, and blocks without any."""
    chance, found = random.Random(size), bytearray()
    words = [chance.randbytes(chance.randint(1, 30)) for _ in range(500)]
    while len(found) < size:
        found += b"".join(chance.choices(words, k=5000)) + words[0] * chance.choice([3, 100, 20_000])
        found += chance.randbytes(chance.choice([100] * 9 + [2 * MIB]))
    return bytes(found[:size])


def flip(path, offset):
    data = bytearray(path.read_bytes())
    data[offset] ^= 1
    path.write_bytes(data)


class VolumeTests(TakeoverCase):
    def start_minio(self, drives="", **variables):
        self.minio.command[-1] = f"{self.minio.data}{drives}"
        self.minio.environment |= variables
        self.minio.start()

    def files(self, pattern):
        found = sorted(self.minio.directory.glob(pattern))
        self.assertTrue(found, pattern)
        return found

    def take_over_paused(self, **variables):
        """Nothing has been copied, because the keys were out of sight until the job was paused."""
        self.minio.kill()
        keys = self.files("data*/[!.]*/*")
        hidden = [path.rename(self.minio.directory / f"hidden-{index}") for index, path in enumerate(keys)]
        # An unreadable key keeps the job from ending.
        blockers = {path.parent / "blocker" for path in keys}
        for path in blockers:
            path.symlink_to("nowhere")
        self.take_over(**variables)
        self.failures()
        self.migrate("pause")
        for path, original in zip(hidden, keys, strict=True):
            path.rename(original)
        for path in blockers:
            path.unlink()

    def assert_ranges(self, bucket, bodies):
        for key, body in bodies.items():
            for start in (1, *range(MIB - 3, len(body), MIB), len(body) - 1):
                end = start + 70 * KIB
                found = self.new.get_object(Bucket=bucket, Key=key, Range=f"bytes={start}-{end - 1}")["Body"].read()
                self.assertTrue(found == body[start:end], f"{key} at {start}")

    def assert_served_and_copied(self, records):
        def compare():
            for bucket, expected in records.items():
                self.assertEqual(differences(expected, record(self.new, bucket)), [], bucket)

        compare()
        self.migrate("resume")
        self.migrate("finish")
        compare()

    def fill_sample(self):
        fills = {"plain": sample.fill_plain, "history": sample.fill_history, "locked": sample.fill_locked}
        for bucket, fill in fills.items():
            fill(self.old, bucket)
        self.old.put_object(Bucket="plain", Key="reduced", Body=b"r", StorageClass="REDUCED_REDUNDANCY")
        self.old.put_object_legal_hold(Bucket="locked", Key="held-later", LegalHold={"Status": "ON"})
        return {bucket: record(self.old, bucket) for bucket in fills}

    def fill_compressible(self, bucket, **options):
        self.old.create_bucket(Bucket=bucket)
        # Only parts of over 8 MiB have a seek table.
        bodies = {"<small> & \u00e9\t.txt": b"abc" * 5000, "large.txt": compressible(9 * MIB + 5)}
        bodies["raw.zip"] = content("raw", MIB + 64 * KIB)
        for key, body in (bodies | {"empty.txt": b"", "folder/": b""}).items():
            self.old.put_object(Bucket=bucket, Key=key, Body=body, **options)
        parts = [compressible(5 * MIB + 1), compressible(MIB)]
        put_parts(self.old, bucket, "parts.txt", parts, ChecksumAlgorithm="CRC32", **options)
        self.assertIn(b"PartIdx", self.files(f"data*/{bucket}/large.txt/xl.meta")[0].read_bytes())
        return bodies | {"parts.txt": b"".join(parts)}

    def test_one_drive(self):
        def settings(s3):
            return [
                [(one["Name"], one["CreationDate"].replace(microsecond=0)) for one in s3.list_buckets()["Buckets"]],
                s3.get_bucket_tagging(Bucket="plain")["TagSet"],
                s3.get_bucket_versioning(Bucket="history")["Status"],
                s3.get_object_lock_configuration(Bucket="locked")["ObjectLockConfiguration"],
                s3.get_bucket_lifecycle_configuration(Bucket="expiring")["Rules"],
                s3.list_objects_v2(Bucket="plain", Delimiter="/")["CommonPrefixes"],
            ]

        self.start_minio()
        sample.fill_expiring(self.old, "expiring")
        records, expected = self.fill_sample(), settings(self.old)
        self.take_over_paused()
        self.assert_served_and_copied(records)
        self.assertEqual(settings(self.new), expected)

    def test_two_sets_with_an_empty_drive_each(self):
        self.start_minio("{1...10}", MINIO_ERASURE_SET_DRIVE_COUNT="5")
        records = self.fill_sample()
        self.minio.kill()
        for drive in self.files("data[27]"):
            shutil.rmtree(drive)
            drive.mkdir()
        self.take_over_paused()
        self.assert_served_and_copied(records)

    def test_compression_and_encryption_on_four_damaged_drives(self):
        self.start_minio("{1...4}", **COMPRESSION, **STATIC_KEY)
        bodies = self.fill_compressible("secret", ServerSideEncryption="AES256")
        records = {"secret": record(self.old, "secret")}
        self.minio.kill()
        shutil.rmtree(self.minio.directory / "data2")
        for path in self.files("data3/secret/*/*/part.1") + self.files("data3/secret/<*/xl.meta"):
            flip(path, 100)
        self.take_over_paused(**STATIC_KEY)
        self.assert_ranges("secret", bodies)
        self.assert_served_and_copied(records)

    def test_compression_alone_and_with_sse_kms(self):
        self.start_minio(**COMPRESSION, **STATIC_KEY)
        context = base64.b64encode(b'{"z":"1","a":"<2>"}').decode()
        bodies = self.fill_compressible("clear")
        self.fill_compressible("kms", ServerSideEncryption="aws:kms", SSEKMSEncryptionContext=context)
        records = {bucket: record(self.old, bucket) for bucket in ("clear", "kms")}
        self.take_over_paused(**STATIC_KEY)
        for bucket in records:
            self.assert_ranges(bucket, bodies)
        self.assert_served_and_copied(records)

    def test_etags_that_are_not_digests(self):
        self.minio.command.insert(2, "--no-compat")
        self.fill(first={"whole": b"x"})
        put_parts(self.old, "first", "parts", [bytes(5 * MIB), b"x"])
        expected = record(self.old, "first")
        self.assertNotIn(hashlib.md5(b"x").hexdigest(), self.old.head_object(Bucket="first", Key="whole")["ETag"])
        self.take_over()
        self.assertEqual(self.failures(), {"first/parts", "first/whole"})
        self.assertIn("--no-compat", self.migrate("failures"))
        self.node.command.append("--no-compat")
        self.restart()
        self.migrate("status", "--wait")
        self.assertEqual(differences(expected, record(self.new, "first")), [])

    def test_copies_onto_the_same_key_on_four_drives(self):
        """MinIO then records each drive's position in place of its shard's index."""
        self.start_minio("{1...4}")
        self.old.create_bucket(Bucket="first")
        bodies = {f"{number}-{size}": content(str(number), size) for number in range(4) for size in (KIB, 300 * KIB)}
        put_all(self.old, "first", bodies)
        for key in bodies:
            self.old.copy_object(
                Bucket="first", Key=key, CopySource=f"first/{key}", MetadataDirective="REPLACE", ContentType="image/png"
            )
        self.take_over()
        self.migrate("status", "--wait")
        self.assertTrue(contents(self.new, "first") == bodies)

    def test_intact_shards_of_another_object_fail_the_etag(self):
        self.fill(first={})
        for key in "ab":
            send(self.minio.url, (self.minio.access_key, self.minio.secret_key), "PUT", f"/first/{key}", body=content(key, MIB))
        self.minio.kill()
        shutil.copy(*self.files("data/first/?/*/part.1"))
        self.take_over()
        self.assertEqual(self.failures(), {"first/b"})
        self.assertIn("do not match its ETag", self.migrate("failures"))

    def test_encrypted_identities_keep_their_rights(self):
        def rights(client):
            def allows(key, operation):
                try:
                    getattr(client(*key), operation)(Bucket="first", Key="k")
                except ClientError:
                    return False
                return True

            keys = [sample.USER, sample.SERVICE_ACCOUNT, ("narrow", "narrow-secret"), ("disabled", "disabled-secret")]
            return [(allows(key, "head_object"), allows(key, "put_object")) for key in keys]

        self.minio.environment |= STATIC_KEY
        self.fill(first={"k": b""})
        sample.add_users(self.minio, "first")
        statement = {"Effect": "Allow", "Action": ["s3:PutObject"], "Resource": ["arn:aws:s3:::*"]}
        (self.minio.directory / "put.json").write_text(json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
        for command in (
            "add source backup --access-key narrow --secret-key narrow-secret --policy put.json",
            "add source backup --access-key disabled --secret-key disabled-secret", "disable source disabled",
        ):
            self.minio.mc("admin", "user", "svcacct", *command.split())
        expected = [(True, False), (True, True), (False, True), (False, False)]
        self.assertEqual(rights(self.minio.client), expected)
        self.assertNotIn(b"secretKey", self.files("data/.minio.sys/config/iam/users/reader/*/xl.meta")[0].read_bytes())
        self.take_over(**STATIC_KEY)
        self.assertEqual(rights(lambda *key: s3_client(self.cluster.endpoints[0], *key)), expected)

    def test_unreadable_objects_are_listed_and_fail(self):
        self.minio = MinIO(https=True, kms=True)
        self.addCleanup(self.minio.close)
        self.old = self.minio.client()
        self.fill(first={"intact": b"intact"}, **{"reserved--table-s3": {"intact": b"intact"}})
        put_all(self.old, "first", {"inline": b"x", "metadata": b"x", "part": bytes(MIB), "no-part": bytes(MIB)})
        customer = {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": "k" * 32}
        self.old.put_object(Bucket="first", Key="sse-c", Body=b"x", **customer)
        self.old.put_object(Bucket="first", Key="without-key", Body=b"x", ServerSideEncryption="AES256")
        sizes = {entry["Key"]: entry["Size"] for entry in object_listing(self.old, "first")}
        self.minio.kill()
        for pattern, offset in {"inline/xl.meta": -1, "metadata/xl.meta": 100, "part/*/part.1": -1}.items():
            flip(self.files(f"data/first/{pattern}")[0], offset)
        self.files("data/first/no-part/*/part.1")[0].unlink()
        self.take_over()
        unreadable = set(sizes) - {"intact"}
        self.assertEqual(self.failures(), {f"first/{key}" for key in unreadable})
        listed = {entry["Key"]: entry["Size"] for entry in object_listing(self.new, "first")}
        self.assertEqual(listed, sizes | {"metadata": 0})
        for key in unreadable:
            self.assertGreaterEqual(self.error(self.new.get_object, Bucket="first", Key=key), 500, key)

    def test_copies_outlive_later_damage_to_their_metadata(self):
        self.fill(first={"blocker": b"x"})
        sample.set_versioning(self.old, "first", "Enabled")
        version = self.old.put_object(Bucket="first", Key="k", Body=b"copied")["VersionId"]
        self.minio.kill()
        flip(self.minio.data / "first/blocker/xl.meta", -1)
        self.take_over()
        self.assertEqual(self.failures(), {"first/blocker"})
        flip(self.minio.data / "first/k/xl.meta", 100)
        self.assertIn("first/k", self.migrate("finish", code=2))
        self.migrate("finish", "--accept-failures")
        self.assertEqual(self.new.get_object(Bucket="first", Key="k", VersionId=version)["Body"].read(), b"copied")

    def test_an_overwrite_does_not_settle_unknown_versions(self):
        self.fill(first={})
        sample.set_versioning(self.old, "first", "Enabled")
        self.old.put_object(Bucket="first", Key="k", Body=bytes(MIB))
        sample.set_versioning(self.old, "first", "Suspended")
        self.minio.kill()
        flip(self.minio.data / "first/k/xl.meta", 100)
        self.take_over()
        self.assertEqual(self.failures(), {"first/k"})
        self.new.put_object(Bucket="first", Key="k", Body=b"replaces only the null version")
        self.assertIn("first/k", self.migrate("finish", code=2))
        self.assertIn("metadata cannot be read", self.migrate("reclaim", "--yes", "--wait", "--accept-failures", code=2))
        self.assertEqual(len(self.files("data/first/k/*/part.1")), 1)

    def test_stored_restrictions_are_not_dropped(self):
        def assert_refused(setting):
            self.minio.kill()
            self.assertEqual(self.node.start().process.wait(60), 78)
            self.assertIn(setting, self.node.tail(3))
            self.assertFalse(self.node.data.exists())

        self.start_minio(**STATIC_KEY, MINIO_API_ROOT_ACCESS="on")
        self.minio.mc("admin", "config", "set", "source", "api", "root_access=off", "cors_allow_origin=https://a.test")
        self.minio.mc("admin", "user", "add", "source", *sample.USER)
        self.prepare(DEFAULTS_PROFILE="minio")
        assert_refused("MINIO_KMS_SECRET_KEY is not set")
        self.node.environment["MINIO_KMS_SECRET_KEY"] = "static:" + base64.b64encode(bytes(range(1, 33))).decode()
        assert_refused("MINIO_KMS_SECRET_KEY does not decrypt")
        self.node.environment |= STATIC_KEY
        assert_refused("root_access")
        self.node.environment["MINIO_API_ROOT_ACCESS"] = "on"
        assert_refused("MINIO_API_CORS_ALLOW_ORIGIN=https://a.test")
        self.node.environment["MINIO_API_CORS_ALLOW_ORIGIN"] = "https://a.test"
        self.restart()

        self.node.kill()
        shutil.rmtree(self.node.data)
        self.minio.start().mc("admin", "config", "set", "source", "policy_plugin", f"url={self.minio.url}/plugin")
        assert_refused("policy_plugin")
