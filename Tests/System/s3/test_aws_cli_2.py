"""AWS CLI 2 copies, moves and syncs between buckets. scripts/test installs it with micromamba."""

import os
import subprocess
import unittest

from content import MIB, content
from s3_case import S3Case

CLI = os.environ.get("AWS_CLI_2")
# One is copied whole and one in parts.
OBJECTS = {"small a+b": content("small", 100), "large": content("large", 9 * MIB)}


@unittest.skipUnless(CLI or os.environ.get("CI") == "true", "AWS CLI 2 is not installed: it needs micromamba")
class AwsCli2(S3Case):
    def setUp(self):
        super().setUp()
        self.assertTrue(CLI, "AWS_CLI_2 is not set: micromamba is required where CI=true")
        self.target = self.bucket(self.name + "-to")
        for key, body in OBJECTS.items():
            self.put(key, body, Metadata={"a": "b"})

    def aws(self, *arguments):
        done = subprocess.run(
            [CLI, "s3", *arguments, "--no-progress"],
            env=self.cluster.client_environment(),
            capture_output=True,
            text=True,
            timeout=300,
            check=False,
        )
        self.assertEqual(done.returncode, 0, f"{arguments}\n{done.stdout}\n{done.stderr}")

    def check_copies(self, prefix, metadata):
        for key, body in OBJECTS.items():
            got = self.s3.get_object(Bucket=self.target, Key=f"{prefix}/{key}")
            self.assertEqual((got["Body"].read() == body, got["Metadata"]), (True, metadata), key)

    def test_defaults(self):
        for key in OBJECTS:
            self.aws("cp", f"s3://{self.name}/{key}", f"s3://{self.target}/cp/")
        self.aws("sync", f"s3://{self.name}", f"s3://{self.target}/sync", "--delete")
        self.aws("mv", f"s3://{self.name}", f"s3://{self.target}/mv", "--recursive")
        for prefix in ["cp", "sync", "mv"]:
            self.check_copies(prefix, {"a": "b"})
        self.assertEqual(self.keys(), [])

    def test_copy_options(self):
        kept = {"a": "b"}
        cases = [
            (["--copy-props", "none"], {}),
            (["--copy-props", "metadata-directive"], kept),
            (["--copy-props", "default"], kept),
            (["--copy-props", "all"], kept),
            (["--metadata-directive", "REPLACE", "--metadata", "c=d"], {"c": "d"}),
            (["--storage-class", "STANDARD", "--sse", "AES256", "--acl", "private"], kept),
            (["--checksum-algorithm", "SHA256", "--content-type", "a/b", "--no-overwrite"], kept),
            (["--checksum-algorithm", "CRC64NVME", "--request-payer", "requester"], kept),
        ]
        for number, (options, metadata) in enumerate(cases):
            with self.subTest(options=options):
                self.aws("sync", f"s3://{self.name}", f"s3://{self.target}/{number}", *options)
                self.check_copies(number, metadata)
