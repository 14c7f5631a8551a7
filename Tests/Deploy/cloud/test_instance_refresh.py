"""Instance refreshes of all three Auto Scaling groups at once, under load."""

import random
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from typing import ClassVar

import pytest

from cloud_cluster import DiscoveryCase
from cluster import wait_until
from content import MIB, content
from fragments import coded_chunks, inspect, wait_for_coded_writes
from instance_group import COUNTS, WAIT_SECONDS, GroupCluster, LoadBalancer
from writers import Writers, verify

# The launch hook's timeout: longer than a node that is ready takes to complete it.
BROKEN_HOOK_SECONDS = 8


class RefreshCase(DiscoveryCase):
    options: ClassVar = {}
    object_bytes = 200_000

    def setUp(self):
        super().setUp()
        self.cluster = GroupCluster("instance-refresh", **self.options)
        self.cluster.start()
        self.cluster.s3().create_bucket(Bucket="load")
        self.pool = ThreadPoolExecutor(16)
        self.addCleanup(self.pool.shutdown, cancel_futures=True)

    @contextmanager
    def load(self):
        """Writes, overwrites, deletes, reads and listings, of which none may fail."""
        balancer, stop = LoadBalancer(self.cluster), threading.Event()
        writers = Writers(
            balancer, "load", count=2, large=False, overwrite=True, delete=True, pause_seconds=0.1
        )
        bodies = {f"k{number}": content(f"k{number}", self.object_bytes) for number in range(40)}
        balancer.create_bucket(Bucket="before")
        for key, body in bodies.items():
            balancer.put_object(Bucket="before", Key=key, Body=body)

        def check(key):
            body = balancer.get_object(Bucket="before", Key=key)["Body"].read()
            self.assertEqual(body, bodies[key], key)

        def read():
            while not stop.wait(0.1):
                check(random.choice(list(bodies)))
                self.assertEqual(balancer.list_objects_v2(Bucket="before")["KeyCount"], len(bodies))

        with writers:
            reader = self.pool.submit(read)
            try:
                yield writers
                writers.wait_for(10)
            finally:
                stop.set()
        reader.result()
        self.assertEqual(writers.errors, [])
        for key in bodies:
            check(key)
        verify(self, self.cluster, writers)

    def refresh(self, **options):
        """Of each role, the instance that stopped its refresh, or None."""
        refreshes = {
            role: self.pool.submit(self.cluster.refresh, role, self.pool, **options)
            for role in COUNTS
        }
        return {role: refresh.result() for role, refresh in refreshes.items()}

    def assert_full_fault_tolerance(self):
        coordinators = {node.name for node in self.cluster.in_service("coordinator")}

        def check():
            report = self.cluster.status()
            labels = {node["id"]: node["label"] for node in report["nodes"]}
            for group in report["ranges"]:
                self.assertEqual({labels[voter] for voter in group["voters"]}, coordinators)
            self.assertEqual(report["failuresTolerated"], {"coordinators": 1, "storageNodes": 2})
            return True

        wait_until("full fault tolerance", check, WAIT_SECONDS, pause=0.5)


class ErasureCodedRefresh(RefreshCase):
    options: ClassVar = {"storage": 5, "ERASURE_CODING": "3+2"}
    object_bytes = MIB + 1
    seconds_max = 1800

    def test_a_refresh_without_a_spare_node(self):
        """all five nodes of 3+2 are replaced, new one first, and then a zone can fail"""
        cluster = self.cluster
        old = cluster.in_service("storage")
        wait_for_coded_writes(cluster, "load")
        with self.load():
            chunks = coded_chunks(inspect(cluster))
            self.assertEqual(len(chunks), 40)
            self.assertIsNone(cluster.refresh("storage", self.pool))
            fragments = inspect(cluster).fragments()
            self.assertEqual([len(set(fragments[chunk]) - {None}) for chunk in chunks], [5] * 40)
        self.assertEqual([node.name for node in old if node.data.exists()], [])
        self.assert_full_fault_tolerance()
        zone = cluster.in_service("storage")[0].instance["zone"]
        for node in cluster.in_service("storage"):
            if node.instance["zone"] == zone:
                node.kill()
        client = cluster.s3()
        for key in (f"k{number}" for number in range(40)):
            body = client.get_object(Bucket="before", Key=key)["Body"].read()
            self.assertTrue(body == content(key, self.object_bytes), key)
        self.failed = False


class InstanceRefresh(RefreshCase):
    @pytest.mark.early
    def test_a_good_refresh(self):
        """every node is replaced, new one first, with no failed request and full fault tolerance"""
        cluster = self.cluster
        old = list(cluster.nodes)
        with self.load() as writers:
            self.assertEqual(self.refresh(), dict.fromkeys(COUNTS))
        self.assertEqual([node.name for node in old if node.is_running or node.data.exists()], [])
        self.assertEqual({role: len(cluster.in_service(role)) for role in COUNTS}, COUNTS)
        self.assert_full_fault_tolerance()
        for node in (cluster.leader(), *cluster.in_service("storage")[:2]):
            node.kill()
        wait_until("a new leader", lambda: cluster.leader().is_running, WAIT_SECONDS, pause=0.5)
        verify(self, cluster, writers)
        self.failed = False

    def test_a_refresh_to_a_package_that_never_starts(self):
        """a broken package stops the refresh, and the old nodes keep all data"""
        cluster = self.cluster
        old = list(cluster.nodes)
        with self.load():
            # This one starts, but can never join.
            stray = cluster.launch("storage", "eu-west-1a", CLUSTER_NAME="other")
            is_launched = self.pool.submit(cluster.await_launch, stray, BROKEN_HOOK_SECONDS)
            abandoned = self.refresh(seconds=BROKEN_HOOK_SECONDS, DST_NO_SUCH_SETTING="1")
            self.assertFalse(is_launched.result())
            for node in abandoned.values():
                self.assertEqual(node.process.wait(60), 78)
            self.assertEqual([node for role in COUNTS for node in cluster.in_service(role)], old)
            self.assert_full_fault_tolerance()

            # Even a termination that is requested anyway waits, because nothing can take the data.
            # The third heartbeat comes after the time at which an empty node lets go.
            holder = cluster.in_service("storage")[0]
            cluster.begin_termination(holder)
            cluster.await_termination(stray)
            wait_until("heartbeats", lambda: len(cluster.actions(holder, "dst-terminating")) >= 3)
            self.assertEqual(set(cluster.actions(holder, "dst-terminating")), {"HEARTBEAT"})
        self.assert_full_fault_tolerance()
        self.failed = False


if __name__ == "__main__":
    unittest.main()
