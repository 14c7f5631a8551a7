"""Slow disks make a cluster slow, not down. A node whose disk hangs is not ready."""

import contextlib
import re
from concurrent.futures import ThreadPoolExecutor

import pytest
from botocore.exceptions import BotoCoreError, ClientError

from all_in_one import AllInOneCluster
from cluster import Cluster, http_get, wait_until
from cluster_case import ClusterCase
from frozen_threads import FrozenThreads
from slow_nodes import slow_disk, wait_for_health, with_slow_disks
from test_stalls import RANGES, led_by


@contextlib.contextmanager
def slow_disks(nodes, milliseconds):
    with contextlib.ExitStack() as stack:
        for node in nodes:
            stack.enter_context(slow_disk(node, milliseconds))
        yield


class SlowCase(ClusterCase):
    def setUp(self):
        wait_for_health(self.cluster.start())
        self.name = self.bucket()

    def writes(self, seconds=15):
        client = self.cluster.s3(attempts=1, read_timeout=seconds)
        try:
            return client.put_object(Bucket=self.name, Key="key", Body=b"value")
        except (BotoCoreError, ClientError):
            return None

    def status_with(self, *texts):
        def status():
            output = self.cluster.dstnode("status").stdout
            return all(text in output for text in texts) and output

        return wait_until(f"status says {texts}", status, pause=0.5)


class ThreeCoordinators(SlowCase):
    @classmethod
    def make_cluster(cls):
        settings = {"REPLICATION_FACTOR": 1, "METADATA_RANGES": 1}
        return with_slow_disks(Cluster("slow-syncs", storage=1, gateways=1, **settings))

    @pytest.mark.early
    def test_failover(self):
        leader = self.cluster.leader()
        others = [node for node in self.cluster.of("coordinator") if node is not leader]
        with slow_disks(others, 1100):
            leader.kill()
            wait_until("new leaders", lambda: led_by(*others) == RANGES, pause=0.5)
            wait_until("a write", self.writes)
            self.status_with(*(f"{node.name}: slow disk" for node in others))

    def test_status_names_the_disks_during_an_election(self):
        leader = self.cluster.leader()
        with slow_disks(self.cluster.of("coordinator"), 20_000):
            leader.kill()
            self.assertNotIn("network", self.status_with("slow disk", "next: check the disks"))

    def test_formation(self):
        cluster = self.make_cluster()
        self.addCleanup(cluster.close)
        with slow_disks(cluster.of("coordinator"), 2000):
            cluster.start(seconds=240)


class DamagedStorageNode(SlowCase):
    @classmethod
    def make_cluster(cls):
        return with_slow_disks(Cluster("slow-syncs-census", 1, storage=3, gateways=1, METADATA_RANGES=1))

    def test_it_rejoins(self):
        """its heartbeats request a census, which takes a commit"""
        self.cluster.s3().put_object(Bucket=self.name, Key="large", Body=bytes(1 << 20))
        wait_for_health(self.cluster)
        node = self.cluster.node("s1")
        node.terminate()
        for segment in list(node.data.rglob("segment-*")):
            segment.unlink()
        with slow_disk(self.cluster.node("c1"), 2100):
            self.cluster.wait_ready([node.start()])
            wait_for_health(self.cluster)


class Rebalance(SlowCase):
    @classmethod
    def make_cluster(cls):
        settings = {"REPLICATION_FACTOR": 1, "METADATA_RANGES": 1}
        return with_slow_disks(Cluster("slow-syncs-moves", 1, storage=2, gateways=1, **settings))

    def test_slow_map_changes_commit_many_moves_each(self):
        client = self.cluster.s3()
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda n: client.put_object(Bucket=self.name, Key=str(n), Body=bytes(20_000)), range(3000)))
        leader = self.cluster.node("c1")
        offset = len(leader.log.read_text())

        def first_commits():
            counts = re.findall(r"begun=0 .*committed=([1-9]\d*) ", leader.log.read_text()[offset:])
            return len(counts) >= 6 and [int(count) for count in counts[:6]]

        with slow_disk(leader, 300), slow_disk(self.cluster.node("s2"), 100):
            drain = self.cluster.dstnode("node", "drain", "s1", "--wait", "0s")
            self.assertEqual(drain.returncode, 2, drain.stderr)
            counts = wait_until("six commits of moves", first_commits, 120)
        # A node is the destination of 128 moves at a time, of which 16 can be in flight.
        self.assertGreater(sum(counts), 6 * 64, counts)


class SingleNode(SlowCase):
    @classmethod
    def make_cluster(cls):
        return with_slow_disks(AllInOneCluster("slow-syncs-single"))

    def test_restart(self):
        self.cluster.kill_all()
        with slow_disks(self.cluster.nodes, 2000):
            self.cluster.start(seconds=180)
            wait_until("a write", self.writes)

    def test_a_slow_commit_is_not_repeated(self):
        with slow_disks(self.cluster.nodes, 5500):
            wait_until("a write", self.writes, 40, pause=6)

    def test_a_hung_disk_fails_readiness(self):
        node = self.cluster.node("n1")
        with slow_disk(node):
            self.assertFalse(self.writes(seconds=2))
            wait_until("unreadiness", lambda: not node.is_ready(), 25)
            self.assertIn("disk of the Raft log", http_get(node.address, "/ready")[1])
        self.cluster.wait_ready()
        wait_until("a write", self.writes)

    def test_status_names_hung_reads(self):
        """a frozen file system blocks SQLite's readers too"""
        with FrozenThreads(self.cluster.node("n1"), "read-1"):
            self.assertNotIn("missing", self.status_with("is stalled (thread read-1)"))
