"""A node reads the memory limit of its cgroup, and stays within it under overload."""

import http.client
import re
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import urlsplit

import pytest
from minio import MinioAdmin
from minio.credentials import StaticProvider

from all_in_one import AllInOneCluster
from cgroups import MemoryCgroup
from cluster import wait_until
from cluster_case import OwnClusterCase
from content import MIB, content
from disk_case import metric

CLIENTS = 128
BUCKET = "limit"


class MemoryLimit(OwnClusterCase):
    body = content("limit", 8 * MIB)

    def start(self, limit_mib, disks=1, **settings):
        self.cgroup = MemoryCgroup(limit_mib * MIB)
        self.addCleanup(self.cgroup.close)
        self.cluster = AllInOneCluster("memory-limit", GARBAGE_GRACE="1s", **settings)
        self.addCleanup(self.cluster.kill_all)
        self.node = self.cgroup.enclose(self.cluster.nodes[0])
        if disks > 1:
            paths = [self.cluster.directory / f"disk{number}" for number in range(disks)]
            for path in paths:
                path.mkdir()
            self.node.environment.update(DATA_PATHS=",".join(map(str, paths)), REQUIRE_MOUNTS="false")
        self.cluster.start()

    def request(self, url, method):
        """Returns the outcome. A server that refuses an upload may close the connection before the body is sent."""
        connection = http.client.HTTPConnection(self.node.address, timeout=120)
        try:
            connection.request(method, url, self.body if method == "PUT" else None)
            response = connection.getresponse()
            body = response.read()
        except ConnectionError:
            self.assertEqual(method, "PUT", "a download broke off")
            return "closed"
        finally:
            connection.close()
        if response.status == 200:
            self.assertTrue(method == "PUT" or body == self.body, "a download has other bytes")
        else:
            self.assertEqual(response.status, 503, body)
            self.assertIn(b"SlowDown", body)
        return response.status

    def overload(self, seconds, methods=("PUT", "GET")):
        """Each client uses the methods in turn, and neighbours begin with different ones."""
        s3 = self.cluster.s3(attempts=10, signature_version="s3v4")
        wait_until("a healthy status", lambda: self.cluster.status_code() == 0, 120, 0.3)
        s3.create_bucket(Bucket=BUCKET)
        s3.put_object(Bucket=BUCKET, Key="read", Body=self.body)

        def path(operation, key):
            url = urlsplit(s3.generate_presigned_url(operation, {"Bucket": BUCKET, "Key": key}))
            return f"{url.path}?{url.query}"

        download = path("get_object", "read")
        uploads = [path("put_object", f"k{number}") for number in range(CLIENTS)]
        end = time.monotonic() + seconds

        def client(number):
            outcomes = Counter()
            while time.monotonic() < end and self.node.is_running:
                method = methods[(number + outcomes.total()) % len(methods)]
                outcomes[method, self.request(uploads[number] if method == "PUT" else download, method)] += 1
            return outcomes

        try:
            with ThreadPoolExecutor(CLIENTS) as pool:
                by_client = list(pool.map(client, range(CLIENTS)))
        finally:
            self.assertEqual(self.cgroup.kills(), 0, "the node was killed for lack of memory")
        outcomes = sum(by_client, Counter())
        print(dict(outcomes))
        self.assertTrue(all(outcomes[method, 200] for method in methods), outcomes)
        for number in [number for number, found in enumerate(by_client) if found["PUT", 200]][::8]:
            self.assertTrue(s3.get_object(Bucket=BUCKET, Key=f"k{number}")["Body"].read() == self.body, number)

    def logged(self, message, name):
        [line] = [line for line in self.node.wait_for_log(message).splitlines() if message in line]
        return re.search(rf"\b{name}=\"?([\d.]+) ?MiB", line)[1]

    def test_one_disk_in_256_mib(self):
        self.start(256)
        self.overload(10)

    def test_an_administrator_changes_keys_during_an_overload(self):
        """Each change takes 64 MiB beyond the budgets."""
        self.start(160)
        key = StaticProvider(self.cluster.access_key, self.cluster.secret_key)
        admin = MinioAdmin(endpoint=self.node.address, credentials=key, secure=False)
        with ThreadPoolExecutor(1) as pool:
            load = pool.submit(self.overload, 10)
            while not load.done():
                admin.user_add("app", "password-1")
            load.result()

    def test_four_disks_in_512_mib(self):
        self.start(512, disks=4, ERASURE_CODING="2+2")
        self.overload(10)

    def test_long_transfers_in_the_least_limit(self):
        """They keep all their buffers full, and fragment the heap."""
        self.body = content("long", 64 * MIB)
        self.start(160)
        self.overload(10, ["PUT"])
        self.overload(3, ["GET"])
        self.assertNotIn("the memory limit is below", self.node.log.read_text())

    @pytest.mark.long
    def test_one_disk_in_256_mib_for_two_minutes(self):
        self.start(256)
        self.overload(120)

    @pytest.mark.long
    def test_four_disks_in_512_mib_for_two_minutes(self):
        self.start(512, disks=4, ERASURE_CODING="2+2")
        self.overload(120)

    def test_budgets_are_derived_and_logged(self):
        self.start(256)
        self.assertEqual(self.logged("memory budgets", "limit"), "256")
        derived = int(self.logged("memory budgets", "gateway"))
        self.assertLess(derived, 96)
        self.assertEqual(metric(self.node, "dst_gateway_memory_limit_bytes"), derived * MIB)
        self.assertNotIn("the memory limit is below", self.node.log.read_text())

    def test_a_budget_that_is_set_stays(self):
        """and the node names the limit that it needs then"""
        self.start(256, GATEWAY_MEMORY="200MiB")
        self.assertEqual(metric(self.node, "dst_gateway_memory_limit_bytes"), 200 * MIB)
        self.assertGreater(float(self.logged("the memory limit is below", "needed")), 256)

    def test_a_limit_that_is_too_low_is_reported(self):
        self.start(96)
        self.assertGreater(float(self.logged("the memory limit is below", "needed")), 96)
