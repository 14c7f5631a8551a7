"""A coordinator that runs only in part loses its leaderships, and clients follow."""

import re
import time
import uuid

from botocore.exceptions import BotoCoreError, ClientError

from cluster import Cluster, http_get, wait_until
from cluster_case import ClusterCase
from frozen_threads import FrozenThreads
from slow_nodes import slow_disk, with_slow_disks
from test_exhaustion import no_descriptors

RANGES = {"system", "range-1"}
# libdispatch names its workers after their queue.
POOL = r".*-qos|DispatchWorker"


def led_by(*nodes):
    text = "".join(http_get(node.address, "/metrics")[1] for node in nodes)
    return set(re.findall(r'dst_raft_leader{[^}]*range="([^"]+)"[^}]*} 1', text))


def is_stalled(node):
    log = node.log.read_text()
    return log.rfind("coordinator stalled") > log.rfind("coordinator no longer stalled")


class StallCase(ClusterCase):
    coordinators = 3

    @classmethod
    def make_cluster(cls):
        return Cluster(
            "stalls", cls.coordinators, storage=1, gateways=1, REPLICATION_FACTOR=1, METADATA_RANGES=1
        )

    def setUp(self):
        self.client = self.cluster.s3(attempts=1, read_timeout=2)
        wait_until("a healthy cluster", lambda: self.cluster.status_code() == 0)

    def serves(self):
        """Whether a client can commit to both ranges, and read."""
        name = uuid.uuid4().hex
        try:
            self.client.create_bucket(Bucket=name)
            self.client.put_object(Bucket=name, Key="key", Body=b"value")
            return self.client.get_object(Bucket=name, Key="key")["Body"].read() == b"value"
        except (BotoCoreError, ClientError):
            return False

    def others(self, node):
        return [other for other in self.cluster.of("coordinator") if other is not node]

    def wait_replaced(self, node, ranges, meanwhile=lambda: None):
        def is_replaced():
            meanwhile()
            has_moved = ranges <= led_by(*self.others(node))
            return self.serves() and has_moved

        wait_until("other coordinators lead and serve", is_replaced, 25, 0.3)
        self.assertTrue(node.is_running, node.tail())

    def check(self, pattern, ranges=RANGES):
        leader = self.cluster.leader(max(ranges))
        with FrozenThreads(leader, pattern) as threads:
            self.wait_replaced(leader, ranges, threads.freeze)
        wait_until("the end of the stall", lambda: not is_stalled(leader))


class StalledLeader(StallCase):
    def test_concurrency_pool(self):
        self.check(POOL)

    def test_first_event_loop(self):
        self.check("NIO-.*#1")

    def test_second_event_loop(self):
        self.check("NIO-.*#2")

    def test_one_reader(self):
        self.check("read-1")

    def test_system_apply_thread(self):
        self.check("apply-0", {"system"})

    def test_range_apply_thread(self):
        self.check("apply-1", {"range-1"})

    def test_log_thread(self):
        self.check("raft-log")

    def test_no_file_descriptors(self):
        leader = self.cluster.leader()
        with no_descriptors(leader):
            self.wait_replaced(leader, RANGES)

    def test_a_stalled_node_votes_but_does_not_win(self):
        stalled = self.cluster.leader()
        with FrozenThreads(stalled, "read-1"):
            self.wait_replaced(stalled, RANGES)
            terms = stalled.log.read_text().count(": leading a group")
            for _ in range(3):
                leader = next(node for node in self.others(stalled) if "system" in led_by(node))
                self.assertEqual(leader.terminate(), 0)
                self.cluster.wait_ready([leader.start()])
                self.wait_replaced(stalled, RANGES)
            self.assertEqual(stalled.log.read_text().count(": leading a group"), terms)


class SoleCoordinator(StallCase):
    coordinators = 1

    def test_it_keeps_leading(self):
        node = self.cluster.node("c1")
        with FrozenThreads(node, "apply-1"):
            self.assertFalse(self.serves())
            wait_until(
                "the stall in the status",
                lambda: "is stalled (thread apply-1)" in self.cluster.dstnode("status").stdout,
            )
        wait_until("service", self.serves)
        self.assertNotIn("no longer leading", node.log.read_text())

    def test_a_pause_of_the_whole_process_is_no_stall(self):
        node = self.cluster.node("c1")
        before = node.log.read_text().count("coordinator stalled")
        node.pause()
        time.sleep(8)
        node.resume()
        wait_until("service", self.serves)
        self.assertEqual(node.log.read_text().count("coordinator stalled"), before)


class StalledQuorum(StallCase):
    @classmethod
    def make_cluster(cls):
        return with_slow_disks(super().make_cluster())

    def test_the_leader_stays(self):
        """with one coordinator down and the leader's disk stalled, reads go on and both others stay ready"""
        bucket, leader = self.bucket(), self.cluster.leader()
        self.client.put_object(Bucket=bucket, Key="key", Body=b"value")
        follower, down = self.others(leader)
        down.terminate()
        wait_until("two coordinators serve", self.serves)
        with slow_disk(leader):
            self.assertFalse(self.serves())
            wait_until(
                "status names the disk",
                lambda: "is stalled (disk of the Raft log)" in self.cluster.dstnode("status").stdout,
            )
            self.assertEqual(self.client.get_object(Bucket=bucket, Key="key")["Body"].read(), b"value")
            self.assertTrue(leader.is_ready() and follower.is_ready())
        wait_until("writes resume", self.serves)
