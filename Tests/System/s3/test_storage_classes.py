"""A storage class is kept and reported, also by another cluster that gets the object."""

import subprocess

from cluster import DSTNODE
from migration_case import put_parts
from replication_case import configure, rule, versioned
from targets import add_target, wait_drained
from test_two_sites import SitesCase

CLASSES = ["GLACIER_IR", "INTELLIGENT_TIERING", "ONEZONE_IA", "REDUCED_REDUNDANCY", "STANDARD", "STANDARD_IA"]
EXPECTED = {**{name: name for name in CLASSES}, "parts": "STANDARD_IA"}


def fill(s3, bucket):
    for name in CLASSES:
        s3.put_object(
            Bucket=bucket, Key=name, StorageClass=name, Metadata={"x-amz-storage-class": "ONEZONE_IA"}
        )
    put_parts(s3, bucket, "parts", [b"part"], StorageClass="STANDARD_IA")


class StorageClasses(SitesCase):
    def assert_classes(self, s3, bucket, expected):
        for listing in (
            s3.list_objects_v2(Bucket=bucket)["Contents"],
            s3.list_object_versions(Bucket=bucket)["Versions"],
        ):
            self.assertEqual({entry["Key"]: entry["StorageClass"] for entry in listing}, expected)
        for key, name in expected.items():
            where = {"Bucket": bucket, "Key": key}
            self.assertEqual(
                s3.head_object(**where).get("StorageClass"), None if name == "STANDARD" else name
            )
            self.assertEqual(
                s3.get_object_attributes(**where, ObjectAttributes=["StorageClass"])["StorageClass"], name
            )

    def test_uploads_and_copies(self):
        s3, bucket = self.east.s3(), {"Bucket": self.name}
        fill(s3, self.name)
        s3.copy_object(**bucket, Key="copy", CopySource=f"{self.name}/ONEZONE_IA")
        s3.copy_object(**bucket, Key="parts", CopySource=f"{self.name}/parts", StorageClass="GLACIER_IR")
        self.assert_classes(s3, self.name, {**EXPECTED, "copy": "STANDARD", "parts": "GLACIER_IR"})
        upload = s3.create_multipart_upload(**self.where, StorageClass="ONEZONE_IA")["UploadId"]
        self.assertEqual(s3.list_parts(**self.where, UploadId=upload)["StorageClass"], "ONEZONE_IA")
        self.assertEqual(s3.list_multipart_uploads(**bucket)["Uploads"][0]["StorageClass"], "ONEZONE_IA")
        for name, code in (
            ("GLACIER", "NotImplemented"),
            ("DEEP_ARCHIVE", "NotImplemented"),
            ("A", "InvalidStorageClass"),
        ):
            with self.assertRaisesRegex(s3.exceptions.ClientError, code):
                s3.put_object(**self.where, StorageClass=name)

    def test_replication(self):
        east, west = self.east.s3(), self.west.s3()
        source = versioned(east, "classes")
        fill(east, source)
        secrets = {"access-key": self.west.access_key, "secret-key": self.west.secret_key}
        add_target(self.east, "west", "s3", self.west.endpoint, secrets=secrets)
        rules = {name: rule("west", versioned(west, name)) for name in ("own", "standard", "infrequent")}
        rules["standard"]["Destination"]["StorageClass"] = "STANDARD"
        rules["infrequent"]["Destination"]["StorageClass"] = "ONEZONE_IA"
        configure(east, source, *rules.values())
        self.assertEqual(wait_drained(self.east, "replication", source)["failed"], 0)
        self.assert_classes(west, "own", EXPECTED)
        self.assert_classes(west, "standard", dict.fromkeys(EXPECTED, "STANDARD"))
        self.assert_classes(west, "infrequent", dict.fromkeys(EXPECTED, "ONEZONE_IA"))

    def test_migration(self):
        self.east.s3().create_bucket(Bucket="moved")
        fill(self.east.s3(), "moved")
        key = {"SOURCE_ACCESS_KEY": self.east.access_key, "SOURCE_SECRET_KEY": self.east.secret_key}
        for command in ["start", "--from", self.east.endpoint, "--bucket", "moved"], ["finish"]:
            done = subprocess.run(
                [DSTNODE, "migrate", *command],
                env={**self.west.client_environment(), **key},
                stdin=subprocess.DEVNULL,
                capture_output=True,
                text=True,
                timeout=120,
                check=False,
            )
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            self.assert_classes(self.west.s3(), "moved", EXPECTED)
