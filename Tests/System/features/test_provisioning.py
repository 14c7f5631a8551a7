"""DEFAULT_BUCKETS, PROVISION_FILE and `dstnode apply`, starting from the example in the manual."""

import json
import re
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from botocore import UNSIGNED
from botocore.exceptions import ClientError

from all_in_one import AllInOneCluster
from cluster import DSTNODE, Cluster, http_get, s3_client, wait_until
from cluster_case import ClusterCase
from raw_s3 import RawS3

PAGE = Path(__file__).resolve().parents[3] / "docs/deploy/provisioning.md"
EXAMPLE = re.search(r"(?s)```yaml\n(.*?)```", PAGE.read_text())[1]
SECRET = "s3cr3t/of+the=test"


def declare(cluster, text):
    """As the PROVISION_FILE of all nodes."""
    file = cluster.directory / "provision.yaml"
    file.write_text(text)
    (cluster.directory / "backup-secret").write_text(SECRET + "\n")
    for node in cluster.nodes:
        node.environment.update(PROVISION_FILE=str(file), APP_SECRET=SECRET)
    return cluster


def many(prefix, count):
    names = [f"{prefix}-{number}" for number in range(count)]
    return json.dumps({
        "users": [{"name": name} for name in names],
        "buckets": [{"name": name, "owner": name, "lock": {"mode": "governance", "days": 1}} for name in names],
        "keys": [{"access_key": name, "secret": SECRET, "user": name} for name in names],
    })


class ProvisionCase(ClusterCase):
    def apply(self, text, *flags, code=0, gateway=0, **variables):
        result = subprocess.run(
            [DSTNODE, "apply", *flags, "-"], input=text, capture_output=True, text=True, timeout=90, check=False,
            cwd=self.cluster.directory,
            env={**self.cluster.client_environment(gateway), "APP_SECRET": SECRET, **variables},
        )
        output = result.stdout + result.stderr
        self.assertEqual(result.returncode, code, output)
        self.assertNotIn(SECRET, output)
        return output

    def command(self, line):
        result = self.cluster.dstnode(*line.split())
        self.assertEqual(result.returncode, 0, result.stderr)
        return result.stdout

    def client(self, key, secret=SECRET, **options):
        return s3_client(self.cluster.endpoints[-1], key, secret, **options)

    def refused(self, code="AccessDenied"):
        return self.assertRaisesRegex(ClientError, code)


class TwoGateways(ProvisionCase):
    @classmethod
    def make_cluster(cls):
        buckets = "plain, open:public;listed:download"
        return declare(Cluster("provision", 1, 1, 2, REPLICATION_FACTOR=1, DEFAULT_BUCKETS=buckets), EXAMPLE)

    def test_buckets_have_their_settings(self):
        s3 = self.cluster.s3()
        self.assertEqual(s3.get_bucket_versioning(Bucket="uploads")["Status"], "Enabled")
        first, second = s3.get_bucket_lifecycle_configuration(Bucket="uploads")["Rules"]
        self.assertEqual((first["Filter"], first["Expiration"]), ({"Prefix": "tmp/"}, {"Days": 7}))
        self.assertEqual(second["NoncurrentVersionExpiration"], {"NoncurrentDays": 30})
        self.assertEqual(s3.get_bucket_cors(Bucket="assets")["CORSRules"][0]["AllowedMethods"], ["GET", "PUT"])
        lock = s3.get_object_lock_configuration(Bucket="backups")["ObjectLockConfiguration"]
        self.assertEqual(lock["Rule"]["DefaultRetention"], {"Mode": "GOVERNANCE", "Days": 30})
        quota = json.loads(self.command("bucket quota uploads --json"))["quota"]
        self.assertEqual(quota, {"bytes": 50 << 30, "objects": 100000})
        self.assertEqual(self.apply(EXAMPLE), "nothing to change\n")

    def test_each_caller_has_the_declared_access(self):
        anonymous = self.client("", "", signature_version=UNSIGNED)
        app, backup = self.client("app-key"), self.client("backup-key")
        for s3, bucket, expected in [
            (anonymous, "plain", ""), (anonymous, "open", "get"), (anonymous, "listed", "get list"),
            (anonymous, "assets", "get"), (anonymous, "uploads", ""), (app, "uploads", "get list put"),
            (app, "assets", "get list"), (app, "backups", ""), (backup, "backups", "get list put"),
            (backup, "plain", ""),
        ]:
            self.cluster.s3().put_object(Bucket=bucket, Key="k")
            allowed = []
            for name, call in {"get": s3.get_object, "list": s3.list_objects_v2, "put": s3.put_object}.items():
                try:
                    call(Bucket=bucket, **({} if name == "list" else {"Key": "k"}))
                    allowed.append(name)
                except ClientError as error:
                    self.assertIn("AccessDenied", str(error))
            self.assertEqual(" ".join(allowed), expected, bucket)

    def test_a_change_is_audited_once_and_without_secrets(self):
        def logs():
            return "".join(node.log.read_text() for node in self.cluster.nodes)

        records = wait_until("the record", lambda: re.findall(r'\{"type":"audit".*"resource":"backup-key".*', logs()))
        (record,) = map(json.loads, records)
        self.assertEqual((record["operation"], record["requestId"]), ("Provision create key", "startup"))
        self.assertNotIn(SECRET, logs())

    def test_dry_run_rotation_and_revocation(self):
        text = """
            buckets: [shared]
            users: [{name: bob, grants: [{bucket: shared, access: read-write, prefix: bob/}]}]
            keys: [{access_key: bob-key, user: bob, secret_env: APP_SECRET}]
        """
        planned = json.loads(self.apply(text, "--dry-run", "--json"))["changes"]
        self.assertEqual([change["name"] for change in planned], ["bob", "shared", "bob-key"])
        self.assertEqual(json.loads(self.apply(text, "--json"))["changes"], planned)
        self.assertIn("updated key bob-key: secret", self.apply(text, APP_SECRET="another-secret"))
        with self.refused("SignatureDoesNotMatch"):
            self.client("bob-key").list_buckets()
        bob = self.client("bob-key", "another-secret")
        bob.put_object(Bucket="shared", Key="bob/a")
        with self.refused():
            bob.put_object(Bucket="shared", Key="a")
        self.assertIn("keeps an earlier grant to bob", self.apply("buckets: [shared]"))
        self.apply("users: [{name: bob, grants: [{bucket: shared, access: none}]}]")
        with self.refused():
            bob.get_object(Bucket="shared", Key="bob/a")
        self.cluster.s3().get_object(Bucket="shared", Key="bob/a")

    def test_mistakes_and_conflicts_change_nothing(self):
        self.assertIn(":3: buckets[1]: 'No_'", self.apply("buckets:\n- never\n- No_", code=78))
        self.assertIn("has object lock", self.apply("buckets: [never, {name: backups, lock: false}]", code=1))
        root = RawS3(self.cluster.endpoint, self.cluster.access_key, self.cluster.secret_key)
        body = {"buckets": ["never"], "keys": [{"access_key": "abc", "secret_env": "APP_SECRET"}]}
        answer = root.request("POST", "/-/admin/v1/provision", body=json.dumps(body).encode())
        self.assertIn(b"send the value itself", answer.body)
        self.assertNotIn("never", self.command("bucket list"))

    def test_concurrent_runs_create_each_item_once(self):
        text = many("race", 12)
        with ThreadPoolExecutor(4) as pool:
            reports = list(pool.map(lambda n: json.loads(self.apply(text, "--json", gateway=n % 2)), range(4)))
        self.assertEqual(sum(c["action"] == "create" for report in reports for c in report["changes"]), 36)
        self.assertEqual(self.apply(text), "nothing to change\n")


class Restarts(ProvisionCase):
    @classmethod
    def make_cluster(cls):
        return AllInOneCluster("provision-restarts", DEFAULT_BUCKETS="site:public")

    def restart(self, text):
        node = self.cluster.nodes[0]
        node.kill()
        declare(self.cluster, text)
        node.start()
        return node

    def test_a_crash_is_completed_and_emergency_actions_stay(self):
        text = many("item", 30)
        node = self.restart(text)
        wait_until("a bucket", lambda: '"bucket":"item-0"' in node.log.read_text(), pause=0.005)
        self.restart(text)
        self.cluster.wait_ready()
        self.assertEqual(self.apply(text, "--dry-run"), "nothing to change\n")
        self.client("item-3").delete_bucket(Bucket="item-3")
        for line in ("key disable item-0", "key delete item-1", "account disable item-2", "account delete item-3"):
            self.command(line)
        self.cluster.s3().delete_bucket_policy(Bucket="site")
        self.restart(text)
        self.cluster.wait_ready()
        for number in range(4):
            with self.refused("AccessDenied|InvalidAccessKeyId"):
                self.client(f"item-{number}").list_buckets()
        with self.refused("NoSuchBucketPolicy"):
            self.cluster.s3().get_bucket_policy(Bucket="site")
        for warning in ("key item-0 stays disabled", "key item-1 was deleted", "site stays private"):
            node.wait_for_log(warning)
        self.assertIn("--reuse-name", self.apply(text, code=1))

    def test_a_conflict_fails_readiness_only_for_a_new_declaration(self):
        s3, text = self.cluster.s3(), "buckets: [first, {name: taken, lock: false}]"
        s3.create_bucket(Bucket="taken", ObjectLockEnabledForBucket=True)
        node = self.restart(text)
        wait_until("the reason", lambda: "taken has object lock" in http_get(node.address, "/ready")[1])
        self.assertFalse(node.is_ready())
        self.assertNotIn("first", self.command("bucket list"))
        s3.delete_bucket(Bucket="taken")
        self.cluster.wait_ready()
        self.apply("buckets: [{name: taken, lock: true}]")
        self.restart(text)
        self.cluster.wait_ready()
        wait_until("the problem", lambda: "provisioning is incomplete" in self.cluster.dstnode("status").stdout)


class RequiredTLS(ProvisionCase):
    @classmethod
    def make_cluster(cls):
        return declare(AllInOneCluster("provision-tls", https=True, TLS_REQUIRED=True, S3_REGION="eu-west-1"), EXAMPLE)

    def test_it_is_complete_when_the_node_is_ready(self):
        self.assertEqual(self.apply(EXAMPLE, AWS_REGION="eu-west-1"), "nothing to change\n")


class BadSettings(unittest.TestCase):
    def test_the_data_directory_stays_untouched(self):
        cluster = AllInOneCluster("provision-bad")
        self.addCleanup(cluster.close)
        node = cluster.nodes[0]
        for buckets, text, message in [
            ("good,Bad", "", "DEFAULT_BUCKETS: 'Bad' is not a valid bucket name"),
            ("good:upload", "", "in 'good:upload', 'upload' is not supported"),
            ("", "buckets:\n- name: abc\n  qouta: 1", "provision.yaml:3: buckets[0]: unknown field 'qouta'; did"),
            ("", "users: [{name: a, grants: [{bucket: abc, access: read}]}]", "abc, which is not declared"),
            ("", "keys: [{access_key: root-test, secret: abcdefgh}]", "is the root key"),
        ]:
            declare(cluster, text)
            for command in (["start"], ["config", "check"]):
                result = subprocess.run(
                    [DSTNODE, *command], env={**node.environment, "DEFAULT_BUCKETS": buckets},
                    capture_output=True, text=True, timeout=30, check=False,
                )
                self.assertEqual(result.returncode, 78, result.stderr)
                self.assertIn(message, result.stderr)
                self.assertFalse(node.data.exists())
