"""The commands of docs/applications/connect.md and the Python of sdks.md, as the pages print them."""

import os
import sys
import unittest
import urllib.parse
import urllib.request

from botocore.exceptions import ClientError

from cluster import s3_client
from content import MIB, content
from recipe_case import CA, RecipeCase

CONNECT = "applications/connect.md"
HTTPS = {"http://": "https://"}


def installed(variable):
    """The path of a program that the suite's set-up installs with micromamba."""
    if variable not in os.environ and os.environ.get("CI") != "true":
        raise unittest.SkipTest(f"{variable} is not set: scripts/test needs micromamba to install it")
    return os.environ[variable]


class Keys(RecipeCase):
    page = CONNECT

    def create(self, heading, **settings):
        self.start(**settings)
        self.exports = self.shell(self.blocks(heading)[0])
        return self.client(self.exports)

    def assert_usable(self, s3, bucket):
        s3.put_object(Bucket=bucket, Key="a", Body=b"text")
        self.assertEqual(s3.list_objects_v2(Bucket=bucket)["KeyCount"], 1)
        self.assertEqual(s3.get_object(Bucket=bucket, Key="a")["Body"].read(), b"text")
        s3.delete_object(Bucket=bucket, Key="a")

    def test_a_key_for_one_bucket(self):
        s3 = self.create("A key for one bucket")
        self.assert_usable(s3, "uploads")
        self.s3.create_bucket(Bucket="other")
        self.assert_denied(s3.list_objects_v2, Bucket="other")
        self.assert_denied(s3.list_buckets)
        self.assert_denied(s3.create_bucket, Bucket="uploads")
        self.assert_denied(s3.delete_bucket, Bucket="uploads")
        self.assertRegex(self.shell(self.exports, *self.blocks("If a request is refused")), "(?m)^allowed")

    def test_an_iam_user(self):
        s3 = self.create("An IAM user")
        self.assert_usable(s3, "uploads")
        self.assert_usable(s3, "thumbnails")
        self.s3.create_bucket(Bucket="other")
        self.assert_denied(s3.list_objects_v2, Bucket="other")

    def test_a_separate_account(self):
        s3 = self.create("A separate account")
        self.assert_usable(s3, "acme-files")
        s3.create_bucket(Bucket="acme-more")
        self.assert_denied(s3.list_objects_v2, Bucket="uploads")
        self.assert_denied(self.s3.list_objects_v2, Bucket="acme-files")

    def test_the_table_of_refusals(self):
        self.heading = "If a request is refused"
        self.start(S3_REGION="eu-west-1")
        key, secret = self.cluster.access_key, self.cluster.secret_key
        s3 = s3_client(f"http://{self.address}", key, secret, attempts=1)
        # botocore would sign again for the region that the error names.
        s3.meta.events.register_first("needs-retry.s3", lambda **_: False)
        with self.assertRaisesRegex(ClientError, self.quoted("AuthorizationHeaderMalformed") + ".*eu-west-1"):
            s3.list_objects_v2(Bucket="uploads")
        for error, credentials, bucket in (
            ("InvalidAccessKeyId", ("mistyped", secret), "uploads"),
            ("SignatureDoesNotMatch", (key, "mistyped"), "uploads"),
            ("NoSuchBucket", (key, secret), "mistyped"),
        ):
            with self.assertRaisesRegex(ClientError, self.quoted(error)):
                s3_client(f"http://{self.address}", *credentials).list_objects_v2(Bucket=bucket)


class Clients(RecipeCase):
    page = CONNECT

    def round_trip(self, heading, *programs, before="", changes=None):
        self.start()
        self.use(*programs)
        report = content("report", 20 * MIB + 1)
        (self.home / "report.pdf").write_bytes(report)
        exports = self.shell(self.blocks("A key for one bucket")[0])
        self.shell(exports, before, *self.blocks(heading), changes=changes)
        self.assertTrue((self.home / "copy.pdf").read_bytes() == report)
        self.assertEqual(self.s3.head_object(Bucket="uploads", Key="report.pdf")["ContentLength"], len(report))

    def test_aws_cli_1(self):
        self.round_trip("AWS CLI")

    def test_aws_cli_2_over_https(self):
        self.heading = "AWS CLI"
        trust = self.quoted(f"export AWS_CA_BUNDLE={CA}")
        self.round_trip(self.heading, installed("AWS_CLI_2"), before=trust, changes=HTTPS)

    def test_mc(self):
        self.round_trip("mc", installed("MINIO_CLIENT"))

    def test_mc_over_https(self):
        self.heading = "mc"
        trust = self.quoted(f"mkdir -p ~/.mc/certs/CAs && cp {CA} ~/.mc/certs/CAs/")
        self.round_trip(self.heading, installed("MINIO_CLIENT"), before=trust, changes=HTTPS)

    def test_s3cmd(self):
        self.round_trip("s3cmd")

    def test_s3cmd_over_https(self):
        self.heading = "s3cmd"
        lines = self.quoted("use_https = True"), self.quoted(f"ca_certs_file = {CA}")
        self.round_trip(self.heading, changes={"use_https = False": "\n".join(lines)})


class Boto3(RecipeCase):
    page, heading = "applications/sdks.md", "Python"

    def run_example(self, before="", changes=None):
        self.start()
        program = f"{sys.executable} - <<'EOF'\n{self.blocks()[0]}EOF"
        (key,) = self.blocks("Create a key")
        text, url = self.shell(key, before, program, changes=changes).splitlines()
        self.assertEqual(text, "hello")
        self.assertIn("X-Amz-Signature", urllib.parse.urlsplit(url).query)
        with urllib.request.urlopen(url, timeout=60, context=self.cluster.authority.context()) as response:
            self.assertEqual((response.read(), response.headers["Content-Type"]), (b"hello", "text/plain"))

    def test_over_http(self):
        self.run_example()

    def test_over_https(self):
        self.run_example(self.quoted(f"export AWS_CA_BUNDLE={CA}"), HTTPS)
