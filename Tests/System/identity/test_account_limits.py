"""An account's limits on stored bytes, requests and bandwidth, through two gateways."""

import json
import os
import threading
from concurrent.futures import FIRST_COMPLETED, ThreadPoolExecutor, wait
from http.client import HTTPConnection

from botocore.exceptions import ClientError

import form_upload
from access_case import policy, statement
from cluster import Cluster, wait_until
from content import MIB
from exposition import Scrape
from iam_case import IAMCase, create_user, key_of, unique

PIECE = 64 << 10


def outcome(call, **arguments):
    """The error code, or "ok"."""
    try:
        response = call(**arguments)
    except ClientError as error:
        return error.response["Error"]["Code"]
    if "Body" in response:
        response["Body"].read()
    return "ok"


class AccountLimits(IAMCase):
    @classmethod
    def make_cluster(cls):
        settings = {"REPLICATION_FACTOR": 1, "WEBSITE_DOMAIN": "web.test", "AUDIT_READS": "true"}
        return Cluster("account-limits", coordinators=1, storage=1, gateways=2, **settings)

    @classmethod
    def client(cls, key, gateway=0, **options):
        """Without retries, which would hide SlowDown."""
        return super().client(key, gateway, attempts=1, **options)

    def setUp(self):
        self.account = unique("tenant")
        self.admin("POST", "/users", {"name": self.account})
        self.key = self.new_key(self.account)
        self.clients = [self.client(self.key, gateway) for gateway in (0, 1)]
        self.s3 = self.clients[0]
        self.name = self.new_bucket(self.s3)

    def limit(self, *options, account=None):
        done = self.cluster.dstnode("account", "limit", account or self.account, *options, "--json")
        self.assertEqual(done.returncode, 0, done.stderr)
        return json.loads(done.stdout)

    def put(self, key, size, bucket=None, gateway=0):
        return outcome(self.clients[gateway].put_object, Bucket=bucket or self.name, Key=key, Body=bytes(size))

    def wait_for_slow_down(self, call, **arguments):
        wait_until("SlowDown", lambda: outcome(call, **arguments) == "SlowDown", pause=0.01)

    def assert_reported(self, limit, subject, gateway=0):
        """By the metric and the audit log, and not as overload."""
        node, reason = self.cluster.of("gateway")[gateway], f"{subject} has reached its limit on {limit}"
        wait_until("the audit record", lambda: f"limited: {reason}" in node.tail(500))
        scrape = Scrape(node)
        self.assertGreater(scrape.value("dst_account_limit_refusals_total", limit=limit), 0)
        self.assertEqual(scrape.value("dst_s3_errors_total", kind="throttled"), 0)
        return reason

    def test_commands(self):
        """the command and the provisioning file change only the limits that they name"""
        self.put("a", 2048)
        self.limit("--size", "1KiB", "--requests", "500")
        file = self.cluster.directory / "limits.yaml"
        file.write_text(json.dumps({"users": [{"name": self.account, "limits": {"bandwidth": "2MiB"}}]}))
        self.assertIn("limits", self.cluster.dstnode("apply", str(file)).stdout)
        listed = self.cluster.dstnode("account", "list", gateway=1).stdout
        self.assertRegex(listed, rf"{self.account} .* 2 KiB +1 KiB \(exceeded\), 500 requests/s, 2 MiB/s")
        self.assertEqual(self.limit("--size", "none")["limits"], {"requestsPerSecond": 500, "bytesPerSecond": 2 * MIB})
        for body in ({"requestsPerSecond": 0}, {"bytesPerSecond": 1}, {"bytes": -1}, {"bytes": 1 << 63}, {"size": 1}):
            with self.assertRaisesRegex(AssertionError, "InvalidRequest"):
                self.admin("PUT", f"/users/{self.account}/limits", body)
        with self.assertRaisesRegex(AssertionError, "NoSuchUser"):
            self.admin("PUT", "/users/nobody/limits", {"bytes": 1})

    def test_stored_bytes(self):
        """writes in sequence stop at the quota to the byte, across buckets and gateways"""
        self.limit("--size", "4000")
        buckets = [self.name] + [self.new_bucket(self.s3) for _ in range(3)]
        self.s3.put_bucket_versioning(Bucket=buckets[1], VersioningConfiguration={"Status": "Enabled"})
        self.assertEqual([self.put("a", 1000, b, n % 2) for n, b in enumerate(buckets)], ["ok"] * 4)
        target = {"Bucket": self.name, "Key": "b"}
        upload = {**target, "UploadId": self.s3.create_multipart_upload(**target)["UploadId"]}
        grant = statement("Allow", "s3:PutObject", [f"{self.name}/*"], "bob")
        self.s3.put_bucket_policy(Bucket=self.name, Policy=policy(grant))
        refused = [
            self.put("b", 1),
            self.put("a", 1001, gateway=1),
            self.put("a", 1, buckets[1]),
            self.put("b", 5 * MIB),
            outcome(self.bob.put_object, **target, Body=b"x"),
            outcome(self.s3.copy_object, **target, CopySource=f"{self.name}/a"),
            outcome(self.s3.upload_part, **upload, PartNumber=1, Body=b"x"),
        ]
        self.assertEqual(refused, ["QuotaExceeded"] * 7)
        self.assertEqual(self.put("a", 1000), "ok")
        self.clients[1].delete_object(Bucket=buckets[2], Key="a")
        etag = self.s3.upload_part(**upload, PartNumber=1, Body=bytes(1000))["ETag"]
        self.assertEqual(self.put("c", 1, buckets[2], gateway=1), "QuotaExceeded")
        self.s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": etag}]})
        self.assertEqual(self.limit("--size", "0")["storedBytes"], 4000)
        self.assertEqual(self.put("a", 999), "ok")
        self.assert_reported("storage", f"the owner of bucket {self.name}")

    def test_concurrent_writes(self):
        """concurrent writes through one gateway fill the quota exactly"""
        buckets = [self.name, self.new_bucket(self.s3)]
        self.limit("--size", "2000")
        with ThreadPoolExecutor(10) as pool:
            outcomes = pool.map(lambda n: self.put(str(n), 100, buckets[n % 2]), range(30))
        self.assertEqual(sorted(outcomes), ["QuotaExceeded"] * 10 + ["ok"] * 20)

    def test_request_rate(self):
        """all principals and services of an account are limited, and the cluster stays healthy"""
        iam, sts = self.aws("iam", self.key), self.aws("sts", self.key)
        keys = [self.key, create_user(iam, attach=["readwrite"])["Key"], key_of(sts.get_session_token())]
        self.limit("--requests", "1")
        for key in keys:
            self.wait_for_slow_down(self.aws("s3", key).list_buckets)
        for call in (iam.list_users, sts.get_caller_identity, self.clients[1].list_buckets):
            self.wait_for_slow_down(call)
        self.assertEqual({outcome(self.bob.list_buckets) for _ in range(10)}, {"ok"})
        reason = self.assert_reported("requests", f"account {self.account}")
        wait_until("a note in the status", lambda: reason in self.cluster.dstnode("status").stdout)
        wait_until("a healthy status", lambda: self.cluster.status_code() == 0)
        self.limit("--requests", "none")
        self.assertEqual({outcome(self.s3.list_buckets) for _ in range(10)}, {"ok"})

    def test_built_in_account(self):
        """the root key is limited in S3, and never in the admin API"""
        self.limit("--requests", "1", account="dstorage")
        self.addCleanup(self.limit, "--requests", "none", account="dstorage")
        self.wait_for_slow_down(self.client(self.root_key).list_buckets)
        for _ in range(10):
            self.assertEqual(self.admin("GET", "/users/dstorage/limits")["limits"], {"requestsPerSecond": 1})

    def website_status(self):
        connection = HTTPConnection(self.cluster.endpoint.removeprefix("http://"), timeout=60)
        self.addCleanup(connection.close)
        connection.request("GET", "/", headers={"Host": f"{self.name}.web.test"})
        return connection.getresponse().status

    def test_strangers(self):
        """anonymous and website requests count for the owner only if they are allowed"""
        self.put("private", 1)
        self.s3.put_object(Bucket=self.name, Key="public", ACL="public-read")
        self.s3.put_bucket_website(Bucket=self.name, WebsiteConfiguration={"IndexDocument": {"Suffix": "public"}})
        self.limit("--requests", "1")
        strangers = [self.anonymous, self.bob, self.client((self.key[0], "wrong"))]
        for key in ("private", "missing") * 3:
            outcomes = [outcome(client.get_object, Bucket=self.name, Key=key) for client in strangers]
            self.assertEqual(outcomes, ["AccessDenied", "AccessDenied", "SignatureDoesNotMatch"])
        self.assertEqual(self.website_status(), 200)
        wait_until("the website is limited", lambda: self.website_status() == 503)
        self.wait_for_slow_down(self.anonymous.get_object, Bucket=self.name, Key="public")

    def assert_uses_bandwidth(self, transfer):
        """Transfers through the first gateway cause a backlog that the second one respects."""
        self.put("a", PIECE // 2)
        self.put("empty", 0)
        self.limit("--bandwidth", "64KiB")
        done = threading.Event()

        def repeat():
            outcomes = set()
            while not done.wait(0.2):
                outcomes.add(transfer())
            return outcomes

        with ThreadPoolExecutor(32) as pool:
            futures = [pool.submit(repeat) for _ in range(32)]
            try:
                self.wait_for_slow_down(self.clients[1].get_object, Bucket=self.name, Key="empty")
                self.clients[1].delete_object(Bucket=self.name, Key="empty")
            finally:
                done.set()
        self.limit("--bandwidth", "none")
        self.assert_reported("bandwidth", f"account {self.account}", gateway=1)
        return set().union(*(future.result() for future in futures)) - {"SlowDown"}

    def test_downloads(self):
        """gateways share the bandwidth"""
        outcomes = self.assert_uses_bandwidth(lambda: outcome(self.s3.get_object, Bucket=self.name, Key="a"))
        self.assertEqual(outcomes, {"ok"})

    def test_uploads_and_copies(self):
        """uploads, forms and server-side copies use the bandwidth"""
        copy = {"Bucket": self.name, "Key": "b", "CopySource": f"{self.name}/a"}
        for transfer in (lambda: self.put("b", PIECE // 2), lambda: outcome(self.s3.copy_object, **copy)):
            self.assertEqual(self.assert_uses_bandwidth(transfer), {"ok"})
        form = self.s3.generate_presigned_post(self.name, "c")
        statuses = self.assert_uses_bandwidth(lambda: form_upload.post(form, bytes(PIECE // 2)).status)
        self.assertEqual(statuses - {503}, {204})

    def test_paced_content(self):
        """paced transfers keep their content"""
        content = os.urandom(3 * MIB + 17)
        self.limit("--bandwidth", "5MiB")
        self.s3.put_object(Bucket=self.name, Key="a", Body=content)
        self.s3.copy_object(Bucket=self.name, Key="b", CopySource=f"{self.name}/a")
        self.assertEqual(self.clients[1].get_object(Bucket=self.name, Key="b")["Body"].read(), content)

    def test_slow_transfers(self):
        """transfers that pacing stretches beyond the idle timeout complete"""
        content = os.urandom(3 * MIB)
        self.s3.put_object(Bucket=self.name, Key="a", Body=content)
        self.limit("--bandwidth", "64KiB")
        patient = self.client(self.key, 1, read_timeout=300)
        with ThreadPoolExecutor(1) as pool:
            upload = pool.submit(outcome, patient.put_object, Bucket=self.name, Key="b", Body=content)
            self.assertEqual(self.s3.get_object(Bucket=self.name, Key="a")["Body"].read(), content)
        self.assertEqual(upload.result(), "ok")

    def test_waiting_transfers(self):
        """queued transfers hold no memory, and get SlowDown when their turn does not come"""
        self.put("a", 8 * MIB)
        other = self.new_bucket(self.bob)
        self.limit("--bandwidth", "64KiB")
        gateway = self.cluster.of("gateway")[0]
        copy = {"Bucket": self.name, "Key": "b", "CopySource": f"{self.name}/a"}
        with ThreadPoolExecutor(100) as pool:
            futures = [pool.submit(outcome, self.s3.copy_object, **copy) for _ in range(100)]
            wait_until("all are in flight", lambda: Scrape(gateway).value("dst_s3_requests_in_flight") == 100)
            self.assertLess(Scrape(gateway).value("dst_gateway_memory_used_bytes"), 8 * MIB)
            self.bob.put_object(Bucket=other, Key="a", Body=bytes(4 * MIB))
            wait(futures, return_when=FIRST_COMPLETED)
            self.limit("--bandwidth", "none")
        self.assertEqual({future.result() for future in futures}, {"ok", "SlowDown"})
