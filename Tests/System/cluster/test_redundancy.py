"""`/ready?redundancy` and `dstnode health --redundant`."""

import shutil
import unittest

from all_in_one import AllInOneCluster
from cluster import Cluster, http_get, wait_until
from disk_case import body, chunk_offsets, corrupt, metric
from load import Load

SECONDS_MAX = 300


def probe(node):
    return http_get(node.address, "/ready?redundancy", 30)


def wait_for(node, status=200, text="ok"):
    def answers():
        # As a supervisor would: a replacement exits while the node of its name counts as up.
        if not node.is_running:
            node.start()
        answer = probe(node)
        assert answer[0] == status and text in answer[1], answer
        return True

    wait_until(f"{node.name} answers {status} {text}", answers, SECONDS_MAX)


class Redundancy(unittest.TestCase):
    cluster = None

    def run(self, result=None):
        before = len(result.failures) + len(result.errors)
        try:
            return super().run(result)
        finally:
            if self.cluster:
                self.cluster.close(keep=len(result.failures) + len(result.errors) > before)

    def start(self, cluster):
        self.cluster = cluster
        self.s3 = cluster.start(SECONDS_MAX).s3(attempts=10)
        self.s3.create_bucket(Bucket="data")
        return cluster.of("storage")

    def put(self, count):
        for key in map(str, range(count)):
            self.s3.put_object(Bucket="data", Key=key, Body=body(key))

    def health(self, nodes, *flags):
        addresses = [node.address for node in nodes]
        return self.cluster.dstnode("health", *flags, "--endpoint", *addresses, seconds=SECONDS_MAX + 30)

    def assert_passes(self, nodes):
        done = self.health(nodes, "--redundant", "--wait", f"{SECONDS_MAX}s")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_missed_copies(self):
        """it fails while copies are missing, passes once they are there, and stays so when a peer fails"""
        _, second, third = self.start(AllInOneCluster("redundancy", 3))
        third.terminate()
        self.s3.put_object(Bucket="data", Key="large", Body=bytes(4 << 20))
        self.put(10)
        third.environment["REPAIR_RATE"] = "64KiB"
        self.cluster.wait_ready([third.start()], SECONDS_MAX)
        wait_for(third, 503, "fetching the copies")
        self.assertEqual(self.health([third], "--ready").returncode, 0)
        self.assertEqual(self.health([third], "--redundant").returncode, 1)
        self.assertLess(metric(third, "dst_chunks_stored"), 11)

        third.kill()
        third.environment["REPAIR_RATE"] = "4MiB"
        wait_for(third.start())
        self.assertEqual(metric(third, "dst_chunks_stored"), 11)
        second.kill()
        self.put(1)
        wait_for(third)

    def test_one_node(self):
        """a single node passes, also when a client gives the parameter a value"""
        (node,) = self.start(AllInOneCluster("redundancy"))
        self.assert_passes([node])
        for query in ("redundancy=", "redundancy=true", "redundancy=1"):
            self.assertEqual(http_get(node.address, f"/ready?{query}"), (200, "ok\n"))
        for target in ("/ready?redundant", "/health?redundancy"):
            self.assertNotEqual(http_get(node.address, target)[0], 200)

    def test_rolling_restart(self):
        """it passes on a first install, and after each restart under continuous writes"""
        nodes = self.start(AllInOneCluster("redundancy", 3))
        self.assert_passes(nodes)
        clients = [self.cluster.s3(gateway, attempts=1) for gateway in range(3)]
        with Load(clients, "data", threads=3) as load:
            for node in nodes:
                node.terminate()
                load.wait_for(seconds=SECONDS_MAX)
                wait_for(node.start())
        load.verify(self)

    def test_blank_disk(self):
        """a replacement passes only with every copy and a vote, also if it restarts during the rebuild"""
        first, second, third = self.start(AllInOneCluster("redundancy", 3))
        self.put(60)
        third.kill()
        shutil.rmtree(third.data)
        third.environment["REPAIR_RATE"] = "64KiB"
        for _ in range(2):
            wait_for(third.start(), 503, "have yet to be rebuilt")
            third.kill()
        del third.environment["REPAIR_RATE"]
        wait_for(third.start())
        second.kill()
        self.assertGreaterEqual(metric(third, "dst_chunks_stored"), 60)
        self.cluster.wait_ready([first, third], SECONDS_MAX)
        self.put(1)

    def test_damaged_cluster(self):
        """separate roles pass after a full restart, with one node gone and a chunk beyond repair"""
        first, second, third = self.start(Cluster("redundancy", coordinators=1, storage=3, gateways=1))
        third.kill()
        self.put(5)
        for node in self.cluster.nodes:
            node.terminate()
        corrupt(first, min(chunk_offsets(first)))
        self.assert_passes([node.start() for node in self.cluster.nodes if node is not second])
        self.assertEqual(metric(third, "dst_chunks_stored"), 4)
