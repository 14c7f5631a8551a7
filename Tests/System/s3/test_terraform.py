"""Terraform's AWS provider manages a bucket and IAM entities. scripts/test installs both with micromamba.

The provider polls a new lifecycle configuration for 55 s, however soon it is visible.
"""

import http.client
import http.server
import json
import os
import re
import shutil
import subprocess
import threading
import unittest
import urllib.parse
from pathlib import Path

from botocore.exceptions import ClientError

from cluster import Cluster, wait_until
from cluster_case import ClusterCase
from iam_case import aws_client, key_of
from token_issuer import TokenIssuer

PREFIX = os.environ.get("TERRAFORM_PREFIX")


class Proxy(http.server.BaseHTTPRequestHandler):
    """Takes the provider's requests for any other host, so that none leaves the machine.

    It forwards them to the gateway, as wildcard DNS would for the ACCOUNT.HOST of S3 Control.
    """

    def forward(self):
        target = urllib.parse.urlsplit(self.path)._replace(scheme="", netloc="").geturl()
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        connection = http.client.HTTPConnection(self.server.gateway, timeout=60)
        connection.request(self.command, target, body, dict(self.headers))
        response = connection.getresponse()
        self.send_response(response.status)
        self.end_headers()
        self.wfile.write(response.read())
        connection.close()

    do_GET = do_POST = do_DELETE = forward

    def log_message(self, *_):
        self.server.requests.append(self.requestline)


@unittest.skipUnless(PREFIX or os.environ.get("CI") == "true", "Terraform is not installed: it needs micromamba")
class Terraform(ClusterCase):
    @classmethod
    def make_cluster(cls):
        return Cluster("terraform", coordinators=1, storage=1, gateways=1, REPLICATION_FACTOR=1)

    def setUp(self):
        self.assertTrue(PREFIX, "TERRAFORM_PREFIX is not set: micromamba is required where CI=true")
        self.s3 = self.cluster.s3()
        self.directory = self.cluster.directory / self.id()
        shutil.copytree(Path(__file__).with_name("terraform"), self.directory)
        self.proxy = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy)
        self.proxy.gateway, self.proxy.requests = self.cluster.of("gateway")[0].address, []
        threading.Thread(target=self.proxy.serve_forever, daemon=True).start()
        self.addCleanup(self.proxy.server_close)
        self.addCleanup(self.proxy.shutdown)
        self.environment = {
            **self.cluster.client_environment(),
            **dict.fromkeys(["HTTP_PROXY", "HTTPS_PROXY"], f"http://127.0.0.1:{self.proxy.server_port}"),
            **dict.fromkeys(["NO_PROXY", "no_proxy"], ""),
            "CHECKPOINT_DISABLE": "1",
            "GOGC": "400",
            "TF_CLI_CONFIG_FILE": "/dev/null",
            "TF_VAR_endpoint": self.cluster.endpoint,
        }
        self.environment["TF_REATTACH_PROVIDERS"] = self.start_provider()

    def start_provider(self):
        """One process serves all commands, so Terraform neither installs nor hashes its 1.3 GB."""
        (binary,) = Path(PREFIX).glob("plugins/*/hashicorp/aws/*/*/terraform-provider-*")
        log = self.cluster.directory / "provider.log"
        with log.open("wb") as output:
            provider = subprocess.Popen(
                [binary, "-debug"], stdout=output, stderr=output, env={**self.environment, "TF_LOG_SDK": "error"})
        self.addCleanup(provider.wait)
        self.addCleanup(provider.kill)
        return wait_until(
            "the provider listens", lambda: re.search(r"TF_REATTACH_PROVIDERS='(.*)'", log.read_text()), 120)[1]

    def terraform(self, *arguments):
        done = subprocess.run(
            [Path(PREFIX, "bin/terraform"), *arguments, "-no-color", "-input=false"],
            cwd=self.directory, env=self.environment, capture_output=True, text=True, timeout=600, check=False)
        self.assertEqual(done.returncode, 0, f"{arguments}\n{done.stdout}\n{done.stderr}")

    def apply(self, tags, *options):
        self.environment["TF_VAR_tags"] = json.dumps(tags)
        self.terraform("apply", "-auto-approve", *options)
        stored = self.s3.get_bucket_tagging(Bucket="managed")["TagSet"]
        self.assertEqual({tag["Key"]: tag["Value"] for tag in stored}, {"managed-by": "terraform", **tags})

    def manage(self, *options):
        self.apply({"team": "a", "stage": "test"}, *options)
        self.terraform("plan", "-detailed-exitcode", *options)
        self.apply({"team": "b", "cost centre": "42"}, *options)
        # The provider deletes this one with the bucket, bypassing any default retention.
        self.s3.put_object(Bucket="managed", Key="unmanaged", Body=b"data")
        self.terraform("destroy", "-auto-approve", *options)
        self.assertEqual(self.s3.list_buckets()["Buckets"], [])

    def test_a_bucket_with_every_setting(self):
        self.manage()
        self.assertEqual(self.proxy.requests, [])

    def apply_iam(self, stage):
        self.environment["TF_VAR_stage"] = stage
        self.terraform("apply", "-auto-approve")
        self.terraform("plan", "-detailed-exitcode")
        outputs = json.loads((self.directory / "terraform.tfstate").read_text())["outputs"]
        s3, sts = (aws_client(service, self.cluster.endpoint, outputs["key"]["value"]) for service in ("s3", "sts"))
        with self.assertRaisesRegex(ClientError, "AccessDenied"):
            s3.create_bucket(Bucket=stage)
        session = key_of(sts.assume_role(RoleArn=outputs["role"]["value"], RoleSessionName="test"))
        writer = aws_client("s3", self.cluster.endpoint, session)
        writer.create_bucket(Bucket=stage)
        self.assertEqual([bucket["Name"] for bucket in s3.list_buckets()["Buckets"]], [stage])
        writer.delete_bucket(Bucket=stage)

    def test_iam_entities(self):
        self.directory /= "iam"
        issuer = TokenIssuer()
        self.addCleanup(issuer.close)
        # The provider accepts only https. No token is presented.
        self.environment["TF_VAR_issuer"] = f"https://{issuer.name}"
        for stage in ("test", "production"):
            self.apply_iam(stage)
        iam = aws_client("iam", self.cluster.endpoint, (self.cluster.access_key, self.cluster.secret_key))
        # The provider deletes this one with the user.
        iam.create_access_key(UserName="ann")
        self.terraform("destroy", "-auto-approve")
        summary = iam.get_account_summary()["SummaryMap"]
        self.assertEqual([summary[kind] for kind in ("Users", "Groups", "Roles", "Policies", "Providers")], [0] * 5)
        self.assertEqual(self.proxy.requests, [])

    def test_tags_fall_back_from_s3_control(self):
        self.manage("-var=asks_for_account=true", "-target=aws_s3_bucket.this")
        self.assertTrue(self.proxy.requests)
        for request in self.proxy.requests:
            self.assertIn("/v20180820/tags/", request)
