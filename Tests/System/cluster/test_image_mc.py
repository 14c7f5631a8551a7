"""The binary under the name mc, as the image runs it."""

import json
import re
import subprocess
from contextlib import closing

from all_in_one import AllInOneCluster
from cluster import DSTNODE, http_get, plain_environment
from cluster_case import ClusterCase
from ports import free_ports
from source_stores import MinIO, installed


class ImageClient(ClusterCase):
    @classmethod
    def make_cluster(cls):
        return AllInOneCluster("image-mc", S3_REGION="eu-west-1")

    def setUp(self):
        self.s3 = self.cluster.s3()
        self.key = f"{self.cluster.access_key} {self.cluster.secret_key}"
        self.mc(f"alias set -- s {self.cluster.endpoint} {self.key}")

    def run_mc(self, line, program=DSTNODE, cwd=None, **variables):
        environment = {**plain_environment(), "MC_UPDATE": "off", "TZ": "UTC", **variables}
        return subprocess.run(
            ["mc", "-C", self.cluster.directory / "mc", *line.split()], executable=program, env=environment,
            stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60, check=False, cwd=cwd,
        )

    def mc(self, line, code=0, **options):
        done = self.run_mc(line, **options)
        self.assertEqual(done.returncode, code, (line, done.stdout, done.stderr))
        return done.stdout + done.stderr

    def test_aliases(self):
        url = self.cluster.endpoint
        self.mc(f"alias set bad {url} {self.cluster.access_key} wrong-secret", 1)
        self.mc(f"alias set bad {url} unknown wrong-secret", 1)
        self.mc(f"alias set -- bad http://127.0.0.1:{free_ports(1)[0]} {self.key}", 1)
        self.assertIn("No such alias", self.mc("mb bad/bucket", 1))
        self.mc(f"--quiet config host add --api S3v4 -- old {url} {self.key}")
        self.assertEqual(self.mc("ready old"), "The cluster 'old' is ready\n")
        self.mc("alias rm old")
        self.mc("ls old", 1)
        self.mc("ls old", MC_HOST_old=url.replace("//", f"//{self.key.replace(' ', ':')}@"))
        self.assertIn("AccessDenied", self.mc("ls s", 1, MC_HOST_s=url))

    def test_buckets(self):
        self.mc("mb s/first")
        self.assertIn("already own it", self.mc("mb s/first s/second", 1))
        self.mc("mb s/second -p --with-versioning")
        self.assertEqual(self.s3.get_bucket_versioning(Bucket="second")["Status"], "Enabled")
        self.mc("mb --with-lock --region=eu-west-1 s/locked")
        self.s3.get_object_lock_configuration(Bucket="locked")
        self.mc("mb --ignore-existing --with-lock s/locked")
        self.mc("mb --ignore-existing --with-lock s/first", 1)
        self.assertRegex(self.mc("ls s"), r"(?m)^\[[-\d]{10} [:\d]{8} UTC\]     0B locked/$")

    def test_anonymous_access_keeps_other_statements(self):
        self.mc("mb s/site/open s/site/open/denied s/site/closed")
        deny = {"Effect": "Deny", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::site/*/denied/"}
        policy = {"Version": "2012-10-17", "Statement": [deny]}
        self.s3.put_bucket_policy(Bucket="site", Policy=json.dumps(policy))
        paths = ("/open/", "?prefix=open", "/open/denied/", "/closed/", "")
        for line, expected in (
            ("anonymous set download s/site/open", [200, 200, 403, 403, 403]),
            ("policy set public s/site", [200, 200, 403, 200, 200]),
            ("anonymous set none s/site", [200, 200, 403, 403, 403]),
            ("anonymous set private s/site/open", [403] * 5),
        ):
            self.mc(line)
            self.assertEqual([http_get(self.cluster.nodes[0].address, "/site" + path)[0] for path in paths], expected)
        self.assertEqual(json.loads(self.s3.get_bucket_policy(Bucket="site")["Policy"]), policy)

    def test_access_that_remains_is_a_failure(self):
        self.mc("mb s/wide")
        self.mc("anonymous set download s/wide")
        self.assertIn("still allows more", self.mc("anonymous set none s/wide/secret/", 1))
        allow = {"Effect": "Allow", "Principal": "*", "Action": "s3:*", "Resource": "arn:aws:s3:::wide/*"}
        self.s3.put_bucket_policy(Bucket="wide", Policy=json.dumps({"Version": "2012-10-17", "Statement": [allow]}))
        for level in ("download", "private"):
            self.assertIn("still allows more", self.mc(f"anonymous set {level} s/wide", 1))

    def test_directories_on_a_drive(self):
        data, elsewhere = self.cluster.nodes[0].data, self.cluster.directory
        self.mc("mb -p relative", cwd=data)
        self.mc(f"mb {data}/absolute")
        for line, cwd in ("mb misspelt", elsewhere), ("mb misspelt/bucket", data), ("mb --with-lock locked", data), ("mb s", data):
            self.mc(line, 1, cwd=cwd)
        names = {path.name for path in (*data.iterdir(), *elsewhere.iterdir())}
        self.assertEqual(names & {"relative", "absolute", "misspelt", "locked", "s"}, {"relative", "absolute"})

    def test_anything_else_is_refused(self):
        for line in ("admin user add s app top-secret", "cp a s/b", "ls --json s", "anonymous get s/b", "alias list"):
            text = self.mc(line, 64)
            self.assertIn("unsupported command", text)
            self.assertNotIn("top-secret", text)

    def test_certificates_are_verified(self):
        with closing(MinIO(https=True).start()) as server:
            line = f"alias set tls {server.url} {server.access_key} {server.secret_key}"
            self.mc(line, 1)
            self.mc(f"--insecure {line}")
            self.mc("ready tls --insecure")
            authorities = self.cluster.directory / "mc/certs/CAs"
            authorities.mkdir(parents=True, exist_ok=True)
            (authorities / "ca.crt").write_bytes(server.ca_file.read_bytes())
            self.mc("ls tls")

    def test_output_and_effects_match_the_real_client(self):
        lines = [
            "mb s/B", "mb -p s/B", "mb s/B/x/y", "mb s", "ls s/B-missing", "ls -r s/B", "ls -r s/B/d",
            *(f"ls s/B/{prefix}" for prefix in ("", "d", "d/", "bi", "none", "x/y/")),
            *(f"anonymous set {level} s/B" for level in ("download", "upload", "public", "none", "wrong")),
            "anonymous set download s/B/a", "anonymous set public s/B/b/", "anonymous set none s/B/a",
        ]
        real = installed("MINIO_CLIENT")

        def result(line, program, bucket):
            done = self.run_mc(line.replace("B", bucket), program)
            policy = self.mc(f"anonymous get-json s/{bucket}", program=real).replace(bucket, "B")
            grants = {
                (action, resource, prefix)
                for statement in json.loads(policy).get("Statement", [])
                for action in statement["Action"] for resource in statement["Resource"]
                for prefix in statement.get("Condition", {}).get("StringEquals", {}).get("s3:prefix", [None])
            }
            return done.returncode, re.sub(r"\[.*UTC\]", "", done.stdout.replace(bucket, "B")), grants

        for bucket in ("ours", "theirs"):
            self.mc(f"mb s/{bucket}")
            for key, size in (("big", 12345), ("d/a +ü", 3), ("d/b", 1500)):
                self.s3.put_object(Bucket=bucket, Key=key, Body=bytes(size))
        for line in lines:
            self.assertEqual(result(line, DSTNODE, "ours"), result(line, real, "theirs"), line)
